package recordcmd

import (
	"cmp"
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/log/batch"
	"balsa/protocol"
	"balsa/protocol/queue"
)

// isQueue is false after an error. Unlike Queues.Exists, it asks for no configs of a stream: a refusal
// would go into the audit log.
func isQueue(ctx context.Context, client *kgo.Client, topic string) bool {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	req.UnknownTags.Set(protocol.TagWantIsQueue, nil)
	resp, err := req.RequestWith(ctx, client)
	if err != nil || len(resp.Topics) != 1 {
		return false
	}
	n, _ := protocol.CountTag(&resp.Topics[0].UnknownTags, protocol.TagIsQueue)
	return n == 1
}

// topicConfigs returns nil if the topic is missing, or the user may not see its configs.
func (c *ProduceCmd) topicConfigs(ctx context.Context, client *kgo.Client) map[string]string {
	topic, err := cli.LookAtTopic(ctx, client, c.Topic, false)
	if err != nil || topic.NoController || !topic.Rights.Allow(kmsg.ACLOperationDescribeConfigs) {
		return nil
	}
	configs, _ := cli.TopicConfigs(ctx, c.Operator(client), c.Topic)
	return configs.All
}

// chooseDelivery lets `balsa produce` send to a queue as `balsa queue send` does, unless a flag needs
// Kafka's client. Call flush after the last record.
func (c *ProduceCmd) chooseDelivery(
	ctx context.Context, std *cli.Streams, client *kgo.Client, tally *Tally,
) (flush func()) {
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	queues := queue.New(client)
	queues.Patience = c.DeliveryLimit
	switch {
	case !isQueue(limited, client, c.Topic):
	case c.Partition < 0 && c.Input != inputJSON:
		queues.Compression, _ = batch.ParseCodec(c.Compression) // the flag has only valid values
		return c.DeliverTo(context.WithoutCancel(ctx), queues, tally)
	case cmp.Or(c.topicConfigs(limited, client)[queue.ConfigDeduplication], "none") != "none":
		cli.Warnf(std, "topic %s stores no duplicates within a partition, but with --partition or --input json "+
			"this command cannot tell them, and counts them as produced", c.Topic)
	}
	return func() {}
}

// Limits of the records that wait in DeliverTo.
const (
	maxWaitingRecords = 16 << 10
	maxWaitingBytes   = 8 << 20
)

// DeliverTo sets c.Deliver, so that records go through Queues.Send. Kafka's client knows neither
// the partitions that a queue wants, nor which records were duplicates or did not fit. Call flush after
// the last record.
func (c *ProduceCmd) DeliverTo(ctx context.Context, queues *queue.Queues, tally *Tally) (flush func()) {
	waiting := make(chan *kgo.Record, maxWaitingRecords)
	var unsent sync.WaitGroup
	bytes := 0 // since the last wait
	c.Deliver = func(record *kgo.Record) {
		if bytes += len(record.Key) + len(record.Value); bytes > maxWaitingBytes {
			unsent.Wait()
			bytes = 0
		}
		unsent.Add(1)
		waiting <- record
	}
	go func() { // ends with flush
		var failed error // after it nothing is sent, so that a dead cluster costs only one timeout
		for first := range waiting {
			records := []*kgo.Record{first}
			for range len(waiting) {
				records = append(records, <-waiting)
			}
			if failed != nil {
				for _, record := range records {
					tally.Done(record, failed)
				}
			} else if err := sendAll(ctx, queues, c.Topic, records, tally); err != nil && queue.Temporary(err) {
				failed = err
			}
			unsent.Add(-len(records))
		}
	}()
	return func() {
		close(waiting)
		unsent.Wait()
	}
}

// sendAll sends records and counts them. It returns the first error.
func sendAll(ctx context.Context, queues *queue.Queues, name string, records []*kgo.Record, tally *Tally) error {
	results := queues.Send(ctx, name, records...)
	for _, result := range results {
		tally.Done(result.Record, result.Err)
	}
	return results.FirstErr()
}
