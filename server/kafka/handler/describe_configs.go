package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/tagged"
)

// maxDescribedBytes bounds the memory for one answer. It suffices for 8,000 topics with all
// synonyms, and for 16,000 without.
const maxDescribedBytes = 128 << 20

// describeConfigs answers DescribeConfigs from this node's image, and for its loggers from their
// current levels. A resource that is named several times is described once: its name takes a few
// bytes, but its description several thousand.
func (b *Broker) describeConfigs(_ context.Context, _ *Request, req *kmsg.DescribeConfigsRequest) kmsg.Response {
	resp := newResponse[*kmsg.DescribeConfigsResponse](req)
	resp.Resources = []kmsg.DescribeConfigsResponseResource{}
	img := b.Metadata.Image()
	described := 0
	one := *req
	for _, asked := range distinctResources(req.Resources) {
		var answer kmsg.DescribeConfigsResponseResource
		switch {
		case described >= maxDescribedBytes:
			answer = kmsg.NewDescribeConfigsResponseResource()
			answer.ResourceType, answer.ResourceName = asked.ResourceType, asked.ResourceName
			answer.ErrorCode = kerr.MessageTooLarge.Code
			answer.ErrorMessage = kmsg.StringPtr("The answer would be too large: describe fewer resources at once.")
		case asked.ResourceType == kmsg.ConfigResourceTypeBrokerLogger:
			answer = b.describeLoggers(&asked)
		default:
			one.Resources = []kmsg.DescribeConfigsRequestResource{asked}
			answer = b.Configs.DescribeConfigs(img, &one).Resources[0]
			if b.Owners != nil && asked.ResourceType == kmsg.ConfigResourceTypeGroupConfig && b.Owners.RuleAt(img).ForeignTarget(asked.ResourceName) {
				answer.UnknownTags.Set(tagged.ForeignTopic, nil)
			}
		}
		described += configsSize(answer.Configs)
		resp.Resources = append(resp.Resources, answer)
	}
	return resp
}

// configBytes is the approximate memory for a config or a synonym, without the documentation.
const configBytes = 200

// configsSize estimates the memory for the description of a resource.
func configsSize(configs []kmsg.DescribeConfigsResponseResourceConfig) (n int) {
	for i := range configs {
		n += configBytes * (1 + len(configs[i].ConfigSynonyms))
		if doc := configs[i].Documentation; doc != nil {
			n += len(*doc)
		}
	}
	return n
}

// distinctResources returns each resource of a request once, with all configs that the request
// names for it.
func distinctResources(resources []kmsg.DescribeConfigsRequestResource) []kmsg.DescribeConfigsRequestResource {
	type key struct {
		kind kmsg.ConfigResourceType
		name string
	}
	at := make(map[key]int, len(resources))
	once := make([]kmsg.DescribeConfigsRequestResource, 0, len(resources))
	for _, r := range resources {
		k := key{r.ResourceType, r.ResourceName}
		i, again := at[k]
		switch {
		case !again:
			at[k] = len(once)
			once = append(once, r)
		case len(once[i].ConfigNames) == 0 || len(r.ConfigNames) == 0:
			once[i].ConfigNames = nil // all
		default:
			once[i].ConfigNames = append(once[i].ConfigNames, r.ConfigNames...)
		}
	}
	return once
}
