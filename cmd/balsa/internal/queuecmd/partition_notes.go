package queuecmd

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/rules/keylimit"
	"balsa/server/sqs"
)

// partitionsOf returns 0 after an error. The caller's other requests report that.
func (q *queueClient) partitionsOf(ctx context.Context, name string) int {
	ctx, cancel := q.limited(ctx)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	resp, err := req.RequestWith(ctx, q.kafka)
	if err != nil || len(resp.Topics) != 1 {
		return 0
	}
	return len(resp.Topics[0].Partitions)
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
