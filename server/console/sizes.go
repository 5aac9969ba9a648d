package console

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// sizes returns the bytes of topics: for each of these partitions, those of its largest replica. It
// returns nil if some broker does not say them.
func (c *Cluster) sizes(ctx context.Context, brokers []kmsg.MetadataResponseBroker, partitions map[string][]int32) map[string]int64 {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	for name, numbers := range partitions {
		t := kmsg.NewDescribeLogDirsRequestTopic()
		t.Topic, t.Partitions = name, numbers
		req.Topics = append(req.Topics, t)
	}
	var asking sync.WaitGroup
	answers := make([]*kmsg.DescribeLogDirsResponse, len(brokers))
	for i, b := range brokers {
		// Sending sets the version of a request, so each broker gets a copy.
		req := *req
		asking.Go(func() { answers[i], _ = req.RequestWith(ctx, c.Broker(b.NodeID)) }) // nil after an error
	}
	asking.Wait()
	largest := map[slot]int64{}
	for _, answer := range answers {
		if answer == nil || len(answer.Dirs) == 0 {
			return nil
		}
		for _, dir := range answer.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					at := slot{t.Topic, p.Partition}
					largest[at] = max(largest[at], p.Size)
				}
			}
		}
	}
	sizes := map[string]int64{}
	for at, size := range largest {
		sizes[at.topic] += size
	}
	return sizes
}
