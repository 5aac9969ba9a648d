package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/mirroring"
)

// needConfigs returns the error for a caller that may not run an operation on the configs of a
// resource, or nil. The handler refuses types that it does not know.
func (r *Rights) needConfigs(op kmsg.ACLOperation, kind kmsg.ConfigResourceType, name string) *kerr.Error {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		if !r.needTopic(op, name) {
			return kerr.TopicAuthorizationFailed
		}
	case kmsg.ConfigResourceTypeGroupConfig:
		if !r.needGroup(op, name) {
			return kerr.GroupAuthorizationFailed
		}
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeClientMetrics:
		if !r.NeedCluster(op) {
			return kerr.ClusterAuthorizationFailed
		}
	}
	return nil
}

// DescribeConfigs needs DescribeConfigs on each topic and group, and on the cluster for brokers and
// client metrics.
func DescribeConfigs(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.DescribeConfigsRequest)
	return refuseEach(&req.Resources, func(q *kmsg.DescribeConfigsRequestResource) *kerr.Error {
		return r.needConfigs(kmsg.ACLOperationDescribeConfigs, q.ResourceType, q.ResourceName)
	})
}

// configs identifies the configs that a request changes.
type configs struct {
	kind kmsg.ConfigResourceType
	name string
}

// AlterConfigs needs AlterConfigs on each topic and group, and on the cluster for brokers and client
// metrics. The promotion of a mirror also needs Alter on the cluster.
func AlterConfigs(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.AlterConfigsRequest)
	return alterConfigs(r, &req.Resources, func(q *kmsg.AlterConfigsRequestResource) (configs, bool) {
		promotes := slices.ContainsFunc(q.Configs, func(c kmsg.AlterConfigsRequestResourceConfig) bool {
			return c.Name == mirroring.ConfigPromoted
		})
		return configs{q.ResourceType, q.ResourceName}, promotes
	})
}

// IncrementalAlterConfigs needs the same as AlterConfigs.
func IncrementalAlterConfigs(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.IncrementalAlterConfigsRequest)
	return alterConfigs(r, &req.Resources, func(q *kmsg.IncrementalAlterConfigsRequestResource) (configs, bool) {
		promotes := slices.ContainsFunc(q.Configs, func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
			return c.Name == mirroring.ConfigPromoted
		})
		return configs{q.ResourceType, q.ResourceName}, promotes
	})
}

func alterConfigs[R any](r *Rights, resources *[]R, of func(*R) (c configs, promotes bool)) Verdict {
	times := count(*resources, func(resource *R) configs {
		c, _ := of(resource)
		return c
	})
	return refuseEach(resources, func(resource *R) *kerr.Error {
		c, promotes := of(resource)
		err := r.needConfigs(kmsg.ACLOperationAlterConfigs, c.kind, c.name)
		if err == nil && promotes && !r.NeedCluster(kmsg.ACLOperationAlter) {
			err = kerr.ClusterAuthorizationFailed
		}
		if err != nil && times[c] > 1 {
			return kerr.InvalidRequest
		}
		return err
	})
}
