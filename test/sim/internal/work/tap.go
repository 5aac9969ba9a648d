package work

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/test/internal/history"
)

// tap is a queue.Client that looks at the answers, which package queue hides from its callers.
type tap struct {
	*kgo.Client
	client *Client
}

func (t tap) Broker(id int) tappedBroker {
	return tappedBroker{t.Client.Broker(id), t.client, int32(id)}
}

type tappedBroker struct {
	broker *kgo.Broker
	client *Client
	node   int32
}

func (b tappedBroker) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	refused := func() {}
	if ack, ok := req.(*kmsg.ShareAcknowledgeRequest); ok && len(ack.Topics) > 0 && len(ack.Topics[0].Partitions) > 0 {
		refused = b.client.Cluster.Asks(b.node, ack.Topics[0].TopicID, ack.Topics[0].Partitions[0].Partition)
	}
	resp, err := b.broker.Request(ctx, req)
	switch resp := resp.(type) {
	case *kmsg.ShareAcknowledgeResponse:
		if len(resp.Topics) > 0 && len(resp.Topics[0].Partitions) > 0 && resp.Topics[0].Partitions[0].ErrorCode == kerr.NotLeaderForPartition.Code {
			refused()
		}
	case *kmsg.ShareFetchResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				b.checkAcquired(p.AcquiredRecords)
			}
		}
	}
	return resp, err
}

// checkAcquired checks that the offsets of an answer ascend. Clients drop a record that is out of
// order.
func (b tappedBroker) checkAcquired(ranges []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord) {
	for i := 1; i < len(ranges); i++ {
		if ranges[i].FirstOffset <= ranges[i-1].LastOffset {
			b.client.complain("fetch", fmt.Errorf("%s: offset %d follows %d", history.Malformed, ranges[i].FirstOffset, ranges[i-1].LastOffset))
		}
	}
}
