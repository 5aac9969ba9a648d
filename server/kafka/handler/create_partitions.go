package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// strictCreatePartitions is the first version of CreatePartitions whose clients know
// THROTTLING_QUOTA_EXCEEDED.
const strictCreatePartitions = 3

// createPartitions answers CreatePartitions.
func (b *Broker) createPartitions(ctx context.Context, r *Request, req *kmsg.CreatePartitionsRequest) kmsg.Response {
	m := b.mutations(r, req.Version >= strictCreatePartitions, req.ValidateOnly)
	img := b.Metadata.Image()
	var refused []string
	more := make(map[string]int, len(req.Topics))
	admitted := req.Topics[:0:0]
	for _, t := range req.Topics {
		if known := img.Topic(t.Topic); known != nil {
			more[t.Topic] = max(int(t.Count)-len(known.Partitions), 0)
		}
		if m.admit(more[t.Topic]) {
			admitted = append(admitted, t)
		} else {
			refused = append(refused, t.Topic)
		}
	}
	if len(refused) > 0 {
		limited := *req
		limited.Topics = admitted
		req = &limited
	}
	resp := controlOrRefuse[*kmsg.CreatePartitionsResponse](ctx, b, r, req, req.TimeoutMillis)
	for i := range resp.Topics {
		if t := &resp.Topics[i]; t.ErrorCode != 0 {
			m.refund(more[t.Topic])
		}
	}
	for _, name := range refused {
		t := kmsg.NewCreatePartitionsResponseTopic()
		t.Topic = name
		t.ErrorCode, t.ErrorMessage = overQuota()
		resp.Topics = append(resp.Topics, t)
	}
	resp.ThrottleMillis = m.throttle(resp.ThrottleMillis)
	return resp
}
