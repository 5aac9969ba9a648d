package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterConfigs answers AlterConfigs.
func (b *Broker) alterConfigs(ctx context.Context, r *Request, req *kmsg.AlterConfigsRequest) kmsg.Response {
	resp := newResponse[*kmsg.AlterConfigsResponse](req)
	resp.Resources = []kmsg.AlterConfigsResponseResource{}
	fail := func(asked *kmsg.AlterConfigsRequestResource, code int16, message *string) {
		resp.Resources = append(resp.Resources, kmsg.AlterConfigsResponseResource{
			ResourceType: asked.ResourceType, ResourceName: asked.ResourceName, ErrorCode: code, ErrorMessage: message,
		})
	}
	admitted := &kmsg.AlterConfigsRequest{Version: 2, ValidateOnly: req.ValidateOnly} // the first with tagged fields
	for _, asked := range req.Resources {
		asked.UnknownTags = kmsg.Tags{} // the controller trusts them
		if b.Owners != nil && asked.ResourceType == kmsg.ConfigResourceTypeGroupConfig {
			change := wholeChange(&asked, b.Metadata.Image().GroupConfigs(asked.ResourceName))
			if err := b.admitGroupChange(ctx, r, change, &asked.UnknownTags); err != nil {
				fail(&asked, errorCode(err), errorMessage(err))
				continue
			}
		}
		admitted.Resources = append(admitted.Resources, asked)
	}
	answered, err := control[*kmsg.AlterConfigsResponse](ctx, b, r.Caller.Principal, admitted, 0)
	if err == nil {
		resp.Resources = append(resp.Resources, answered.Resources...)
		return resp
	}
	code, message := controlError(err)
	for i := range admitted.Resources {
		fail(&admitted.Resources[i], code, message)
	}
	return resp
}
