package metadata

import (
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// configResourceClientMetrics is Kafka's resource type for subscriptions to client metrics.
const configResourceClientMetrics = kmsg.ConfigResourceType(ScopeClientMetrics)

// ListConfigResources answers ListConfigResources. It lists all resources that have configs.
// Version 0 was called ListClientMetricsResources and lists only subscriptions.
func ListConfigResources(img *Image, req *kmsg.ListConfigResourcesRequest) *kmsg.ListConfigResourcesResponse {
	resp := req.ResponseKind().(*kmsg.ListConfigResourcesResponse)
	supported := []kmsg.ConfigResourceType{
		kmsg.ConfigResourceTypeGroupConfig, configResourceClientMetrics, kmsg.ConfigResourceTypeBrokerLogger,
		kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeTopic,
	}
	wanted := make([]kmsg.ConfigResourceType, 0, len(supported))
	for _, t := range req.ResourceTypes {
		wanted = append(wanted, kmsg.ConfigResourceType(t))
		if !slices.Contains(supported, kmsg.ConfigResourceType(t)) {
			resp.ErrorCode = kerr.UnsupportedVersion.Code
			return resp
		}
	}
	if len(wanted) == 0 {
		wanted = supported
	}
	if req.Version == 0 {
		wanted = []kmsg.ConfigResourceType{configResourceClientMetrics}
	}
	for _, kind := range supported {
		if !slices.Contains(wanted, kind) {
			continue
		}
		for _, name := range img.configResources(kind) {
			r := kmsg.NewListConfigResourcesResponseConfigResource()
			r.Name, r.Type = name, int8(kind)
			resp.ConfigResources = append(resp.ConfigResources, r)
		}
	}
	return resp
}

// configResources returns the names of all resources of a type, without names that are too long for
// clients.
func (img *Image) configResources(kind kmsg.ConfigResourceType) []string {
	switch kind {
	case kmsg.ConfigResourceTypeGroupConfig:
		return slices.DeleteFunc(slices.Collect(img.groupConfigs.Keys()), tooLongForClients)
	case configResourceClientMetrics:
		return slices.DeleteFunc(slices.Sorted(maps.Keys(img.ClientMetrics)), tooLongForClients)
	case kmsg.ConfigResourceTypeTopic:
		return slices.Collect(img.TopicNames())
	}
	var ids []string // of brokers, and of their loggers
	for _, b := range img.SortedBrokers() {
		ids = append(ids, strconv.Itoa(int(b.ID)))
	}
	return ids
}
