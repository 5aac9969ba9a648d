package queuecmd

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/keylimit"
	"balsa/protocol"
	"balsa/server/sqs"
)

// spread is how the messages of a queue are spread over partitions.
type spread struct {
	partitions int
	gathers    bool // see protocol.TagGather
}

// spreadOf returns the zero value after an error. The caller's other requests report that.
func (q *queueClient) spreadOf(ctx context.Context, name string) spread {
	ctx, cancel := q.limited(ctx)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	req.UnknownTags.Set(protocol.TagWantIsQueue, nil)
	resp, err := req.RequestWith(ctx, q.kafka)
	if err != nil || len(resp.Topics) != 1 {
		return spread{}
	}
	return spread{len(resp.Topics[0].Partitions), protocol.HasTag(&resp.Topics[0].UnknownTags, protocol.TagGather)}
}

// limiting says whether a flag sets a limit that depends on the partitions of messages.
func (l *keyLimits) limiting() bool {
	return keylimit.LimitsKeyless(map[string]string{keylimit.ConfigInFlight: l.PerKey, keylimit.ConfigRate: l.Rate}) &&
		l.PerKey != "0"
}

// notePartitions prints the rules for senders that limits or deduplication need.
func notePartitions(std *cli.Streams, partitions int, limits, ids bool) {
	if partitions <= 1 {
		return
	}
	if limits {
		fmt.Fprintf(std.Err, "each of the %d partitions applies the limits by itself: "+
			"for a limit on the whole queue, give all messages the same key\n", partitions)
	}
	if ids {
		fmt.Fprintf(std.Err, "each of the %d partitions finds duplicates by itself: "+
			"send the same id with the same key\n", partitions)
	}
	if limits || ids {
		fmt.Fprintln(std.Err, "Kafka's producers need a key, and must hash it with murmur2: "+
			"librdkafka needs partitioner=murmur2_random")
	}
}

// warnOfFifo warns of a FIFO queue with several partitions, whose attributes promise too much.
func warnOfFifo(std *cli.Streams, name string, partitions int) {
	if partitions > 1 && sqs.IsFifo(name) {
		cli.Warnf(std, "%s has %d partitions, but a FIFO queue of SQS needs one (--partitions 1 for a new queue): "+
			"one deduplication id in two message groups may be stored twice, although DeduplicationScope is queue",
			name, partitions)
	}
}
