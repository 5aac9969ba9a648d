package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
)

// incrementalAlterConfigs answers IncrementalAlterConfigs. The levels of this broker's loggers are
// changed here, all other configs by the controller.
func (b *Broker) incrementalAlterConfigs(ctx context.Context, r *Request, req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	if protocol.HasTag(&req.UnknownTags, tagged.Routing) {
		return b.alterRouting(ctx, r, req)
	}
	var local []kmsg.IncrementalAlterConfigsResponseResource
	adopted := map[string]bool{}                                                                   // by group
	replicated := &kmsg.IncrementalAlterConfigsRequest{Version: 1, ValidateOnly: req.ValidateOnly} // the first with tagged fields
	for _, asked := range req.Resources {
		var err error
		var tags kmsg.Tags // in place of the client's, because the controller trusts them
		logger := asked.ResourceType == kmsg.ConfigResourceTypeBrokerLogger
		switch {
		case logger:
			err = b.alterLoggers(&asked, req.ValidateOnly)
		case b.Owners != nil && asked.ResourceType == kmsg.ConfigResourceTypeGroupConfig:
			change := incrementalChange(&asked)
			adopted[change.Group] = change.Adopt != ""
			err = b.admitGroupChange(ctx, r, change, &tags)
		}
		if logger || err != nil {
			local = append(local, incrementalResponse(&asked, errorCode(err), errorMessage(err)))
			continue
		}
		if expected := protocol.BytesTag(&asked.UnknownTags, tagged.Expected); expected != nil {
			tags.Set(tagged.Expected, expected)
		}
		asked.UnknownTags = tags
		replicated.Resources = append(replicated.Resources, asked)
	}
	resp := newResponse[*kmsg.IncrementalAlterConfigsResponse](req)
	if len(replicated.Resources) > 0 || len(local) == 0 {
		resp.Resources = b.alterReplicated(ctx, r, replicated)
	}
	for i := range resp.Resources {
		if answer := &resp.Resources[i]; answer.ErrorCode == 0 && adopted[answer.ResourceName] {
			answer.UnknownTags.Set(tagged.Adopted, nil)
		}
	}
	resp.Resources = append(resp.Resources, local...)
	return resp
}

// alterReplicated has the controller change the configs that are part of the cluster's metadata.
func (b *Broker) alterReplicated(
	ctx context.Context, r *Request, req *kmsg.IncrementalAlterConfigsRequest,
) []kmsg.IncrementalAlterConfigsResponseResource {
	resp, err := control[*kmsg.IncrementalAlterConfigsResponse](ctx, b, r.Caller.Principal, req, 0)
	if err == nil {
		return resp.Resources
	}
	code, message := controlError(err)
	answers := make([]kmsg.IncrementalAlterConfigsResponseResource, len(req.Resources))
	for i := range req.Resources {
		answers[i] = incrementalResponse(&req.Resources[i], code, message)
	}
	return answers
}

func incrementalResponse(
	asked *kmsg.IncrementalAlterConfigsRequestResource, code int16, message *string,
) kmsg.IncrementalAlterConfigsResponseResource {
	return kmsg.IncrementalAlterConfigsResponseResource{
		ResourceType: asked.ResourceType, ResourceName: asked.ResourceName, ErrorCode: code, ErrorMessage: message,
	}
}
