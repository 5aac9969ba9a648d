package acl

import "github.com/twmb/franz-go/pkg/kmsg"

// Operations lists the operations that Kafka has for a type of resource, besides all.
func Operations(kind kmsg.ACLResourceType) []kmsg.ACLOperation {
	switch kind {
	case kmsg.ACLResourceTypeTopic:
		return []kmsg.ACLOperation{
			kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationCreate, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter,
			kmsg.ACLOperationDescribe, kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationDescribeConfigs,
		}
	case kmsg.ACLResourceTypeGroup:
		return []kmsg.ACLOperation{
			kmsg.ACLOperationRead, kmsg.ACLOperationDelete, kmsg.ACLOperationDescribe, kmsg.ACLOperationAlterConfigs,
			kmsg.ACLOperationDescribeConfigs,
		}
	case kmsg.ACLResourceTypeTransactionalId:
		return []kmsg.ACLOperation{kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe}
	}
	return []kmsg.ACLOperation{
		kmsg.ACLOperationCreate, kmsg.ACLOperationAlter, kmsg.ACLOperationDescribe, kmsg.ACLOperationAlterConfigs,
		kmsg.ACLOperationDescribeConfigs, kmsg.ACLOperationClusterAction, kmsg.ACLOperationIdempotentWrite,
	}
}
