package cli

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// rights has a bit for each operation that the user may do. A command looks at them before a request
// that it can do without, because a refusal is a line in the audit log.
type rights int32

// Allow is also true if the broker did not tell the rights.
func (r rights) Allow(operation kmsg.ACLOperation) bool { return r <= 0 || r&(1<<operation) != 0 }

// seenTopic is a topic as the user sees it. The zero value stands for an unknown one.
type seenTopic struct {
	Partitions int
	Rights     rights
	// NoController says that the cluster has none now. Its brokers then tell no configs.
	NoController bool
	Mirror       *operator.Mirror // nil: the topic never was one
}

// LookAtTopic asks for a topic, and creates it only if create is true. With a producer's client, kadm
// would always create it.
func LookAtTopic(ctx context.Context, client *kgo.Client, name string, create bool) (seenTopic, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics, request.IncludeTopicAuthorizedOperations = []kmsg.MetadataRequestTopic{{Topic: &name}}, true
	request.AllowAutoTopicCreation = create
	request.UnknownTags.Set(tagged.Mirror, nil)
	response, err := kafkaerr.ConfirmedMetadata(ctx, client, request)
	if err != nil {
		return seenTopic{}, err
	}
	for _, found := range response.Topics {
		seen := seenTopic{len(found.Partitions), rights(found.AuthorizedOperations), response.ControllerID < 0, nil}
		seen.Mirror = operator.MirrorOf(&found)
		return seen, kerr.ErrorForCode(found.ErrorCode)
	}
	return seenTopic{}, kerr.UnknownTopicOrPartition
}
