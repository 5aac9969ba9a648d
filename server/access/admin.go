package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/parts"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
)

// CreateTopics needs Create on the cluster or on each topic. Without DescribeConfigs on a topic,
// the answer leaves out its configs and the numbers of its partitions and replicas. A topic that is
// filled from the backup also needs Alter on the cluster, because it can get anybody's records. So does
// a mirror.
func CreateTopics(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.CreateTopicsRequest)
	times := count(req.Topics, func(t *kmsg.CreateTopicsRequestTopic) string { return t.Topic })
	everywhere := r.MayCluster(kmsg.ACLOperationCreate)
	refused := takeOut(&req.Topics, func(t *kmsg.CreateTopicsRequestTopic) bool {
		privileged := slices.ContainsFunc(t.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool {
			return c.Name == metadata.ConfigRestore || mirroring.IsConfig(c.Name)
		})
		return (everywhere || r.needTopic(kmsg.ACLOperationCreate, t.Topic)) &&
			(!privileged || r.NeedCluster(kmsg.ACLOperationAlter))
	})
	return complete(func(resp *kmsg.CreateTopicsResponse) {
		for i := range resp.Topics {
			if t := &resp.Topics[i]; t.ErrorCode == 0 && !r.May(kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeTopic, t.Topic) {
				t.ConfigErrorCode, t.NumPartitions, t.ReplicationFactor, t.Configs = kerr.TopicAuthorizationFailed.Code, -1, -1, nil
			}
		}
		for _, t := range refused {
			err := kerr.TopicAuthorizationFailed
			if t.Topic == metadata.MetadataTopic || times[t.Topic] > 1 {
				err = kerr.InvalidRequest // Kafka checks this before the rights
			}
			if times[t.Topic] == 0 {
				continue // answered already
			}
			times[t.Topic] = 0
			parts.AddRefused(resp, []string{t.Topic}, err)
		}
	})
}

// count returns how often each key is in a list.
func count[E any, K comparable](list []E, key func(*E) K) map[K]int {
	times := make(map[K]int, len(list))
	for i := range list {
		times[key(&list[i])]++
	}
	return times
}

// CreatePartitions needs Alter on each topic. For mirrors it also needs Alter on the cluster.
func CreatePartitions(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.CreatePartitionsRequest)
	if protocol.HasTag(&req.UnknownTags, tagged.Mirror) && !r.NeedCluster(kmsg.ACLOperationAlter) {
		return refuse(req, kerr.ClusterAuthorizationFailed)
	}
	times := count(req.Topics, func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic })
	refused := takeOut(&req.Topics, func(t *kmsg.CreatePartitionsRequestTopic) bool { return r.needTopic(kmsg.ACLOperationAlter, t.Topic) })
	if len(refused) == 0 {
		return Verdict{}
	}
	return complete(func(resp *kmsg.CreatePartitionsResponse) {
		for _, t := range refused {
			err := kerr.TopicAuthorizationFailed
			switch times[t.Topic] {
			case 0:
				continue // answered already
			case 1:
			default:
				err = kerr.InvalidRequest // Kafka checks for duplicates before the rights
			}
			times[t.Topic] = 0
			parts.AddRefused(resp, []string{t.Topic}, err)
		}
	})
}

// DeleteTopics needs Delete on the cluster or on each topic. If the caller may not describe a
// topic, the error for its name is the same whether or not the topic exists.
func DeleteTopics(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.DeleteTopicsRequest)
	if r.MayCluster(kmsg.ACLOperationDelete) {
		return Verdict{}
	}
	var answers []kmsg.DeleteTopicsResponseTopic
	refuse := func(name *string, id [16]byte) bool {
		a := kmsg.NewDeleteTopicsResponseTopic()
		a.Topic, a.TopicID, a.ErrorCode = name, id, kerr.TopicAuthorizationFailed.Code
		answers = append(answers, a)
		return false
	}
	byName := func(name *string) bool {
		described := r.mayDescribe(*name)
		if described && !r.topicExists(*name) || r.needTopic(kmsg.ACLOperationDelete, *name) && described {
			return true
		}
		return refuse(name, [16]byte{})
	}
	takeOut(&req.TopicNames, func(name *string) bool { return byName(kmsg.StringPtr(*name)) })
	takeOut(&req.Topics, func(t *kmsg.DeleteTopicsRequestTopic) bool {
		known := r.topicName(t.TopicID)
		switch {
		case t.Topic != nil && t.TopicID == [16]byte{}:
			return byName(t.Topic)
		case t.Topic != nil || known == "" || r.needTopic(kmsg.ACLOperationDelete, known):
			return true // the handler refuses a name with an id, and ids of no topic
		case r.mayDescribe(known):
			return refuse(&known, t.TopicID)
		}
		return refuse(nil, t.TopicID)
	})
	if len(answers) == 0 {
		return Verdict{}
	}
	return complete(func(resp *kmsg.DeleteTopicsResponse) { resp.Topics = append(resp.Topics, answers...) })
}
