package recordcmd

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

// Deduplicates says whether the topic exists and drops duplicates. known is false if the user may not
// see that.
func (c *ProduceCmd) Deduplicates(ctx context.Context, client *kgo.Client) (deduplicates, known bool) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	topic, err := cli.LookAtTopic(ctx, client, c.Topic, false)
	if err != nil || topic.NoController || !topic.Rights.Allow(kmsg.ACLOperationDescribeConfigs) {
		return false, err != nil
	}
	configs, err := cli.TopicConfigs(ctx, c.Operator(client), c.Topic)
	by := configs.All[queue.ConfigDeduplication]
	return by != "" && by != "none", err == nil
}

// countDuplicates lets `balsa produce` send through package queue if the topic may drop duplicates. If
// a flag needs Kafka's client, it warns instead. Call flush after the last record.
func (c *ProduceCmd) countDuplicates(
	ctx context.Context, std *cli.Streams, client *kgo.Client, headers []kgo.RecordHeader, tally *Tally,
) (flush func()) {
	hasID := slices.ContainsFunc(headers, func(h kgo.RecordHeader) bool { return h.Key == queue.DeduplicationID("").Key })
	deduplicates, known := c.Deduplicates(ctx, client)
	switch {
	case !deduplicates && (known || !hasID):
	case c.Partition < 0 && c.Input != inputJSON && c.Compression == "none" && c.Acks == "all":
		queues := queue.New(client)
		queues.Patience = c.DeliveryLimit
		return c.DeliverTo(context.WithoutCancel(ctx), queues, tally)
	case deduplicates:
		cli.Warnf(std, "topic %s stores no duplicates, but with --partition, --input json, --compression or --acks "+
			"this command cannot tell them, and counts them as produced", c.Topic)
	}
	return func() {}
}

// Limits of the records that wait in DeliverTo.
const (
	maxWaitingRecords = 16 << 10
	maxWaitingBytes   = 8 << 20
)

// DeliverTo sets c.Deliver, so that records go through Queues.Send. Only that learns which records were
// duplicates: Kafka's client numbers the records of a batch as if all were stored. Call flush after the
// last record.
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
