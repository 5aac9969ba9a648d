package recordcmd

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"balsa/cmd/balsa/internal/cli"
	"balsa/log/batch"
	"balsa/protocol"
	"balsa/protocol/queue"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
)

// kindOf says whether a topic is a queue or a mirror. Both are false after an error. Unlike Queues.Exists,
// it asks for no configs of a stream: a refusal would go into the audit log.
func kindOf(ctx context.Context, client *kgo.Client, topic string) (isQueue, isMirror bool) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	req.UnknownTags.Set(tagged.WantIsQueue, nil)
	req.UnknownTags.Set(tagged.Mirror, nil)
	resp, err := req.RequestWith(ctx, client)
	if err != nil || len(resp.Topics) != 1 {
		return false, false
	}
	n, _ := protocol.CountTag(&resp.Topics[0].UnknownTags, tagged.IsQueue)
	mirror := mirroring.TopicOf(&resp.Topics[0].UnknownTags)
	return n == 1, mirror != nil && mirror.Promoted == 0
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

// queuesFor lets `balsa produce` send to a queue as `balsa queue send` does. It returns nil for other
// topics, and if a flag needs Kafka's client.
func (c *ProduceCmd) queuesFor(ctx context.Context, std *cli.Streams, client *kgo.Client) *queue.Queues {
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	queues := queue.New(client)
	queues.Patience = c.DeliveryLimit
	var isQueue bool
	switch isQueue, c.toMirror = kindOf(limited, client, c.Topic); {
	case !isQueue:
	case c.Partition < 0 && c.Input != inputJSON:
		queues.Compression, _ = batch.ParseCodec(c.Compression) // the flag has only valid values
		return queues
	case cmp.Or(c.topicConfigs(limited, client)[queue.ConfigDeduplication], "none") != "none":
		cli.Warnf(std, "topic %s stores no duplicates within a partition, but with --partition or --input json "+
			"this command cannot tell them, and counts them as produced", c.Topic)
	}
	return nil
}

// Limits of the records that wait in deliverTo.
const (
	maxWaitingRecords = 16 << 10
	maxWaitingBytes   = 8 << 20
)

// deliverTo returns a function that passes records to Queues.Send. Kafka's client knows neither the
// partitions that a queue wants, nor which records were duplicates or did not fit.
func (s *Sender) deliverTo(queues *queue.Queues) func(*pending) {
	waiting, room := make(chan *pending, maxWaitingRecords), semaphore.NewWeighted(maxWaitingBytes)
	size := func(p *pending) int64 { return int64(min(len(p.record.Key)+len(p.record.Value), maxWaitingBytes)) }
	s.workers.Go(func() {
		for {
			var all []*pending
			select {
			case first := <-waiting:
				all = append(all, first)
			case <-s.alive.Done():
				return
			}
			bytes := size(all[0])
			for range len(waiting) {
				all = append(all, <-waiting)
				bytes += size(all[len(all)-1])
			}
			s.sendAll(queues, all)
			room.Release(bytes)
		}
	})
	return func(p *pending) {
		if room.Acquire(s.alive, size(p)) != nil {
			return
		}
		select {
		case waiting <- p:
		case <-s.alive.Done():
		}
	}
}

// sendAll sends records and counts them. After a timeout it gives up the records that wait.
func (s *Sender) sendAll(queues *queue.Queues, all []*pending) {
	if !s.tally.markSent(all) {
		return
	}
	records := make([]*kgo.Record, len(all))
	for i, p := range all {
		records[i] = p.record
	}
	results := queues.Send(s.alive, s.cmd.Topic, records...)
	for i, result := range results {
		s.tally.done(all[i], result.Err)
	}
	if s.tally.hasStopped() {
		s.giveUp(results.FirstErr())
	}
}
