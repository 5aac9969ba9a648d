package partition

import (
	"strconv"

	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
)

// limitTTL gives each record of a valid batch the time to live of the queue's policy, unless its own is
// shorter. The record keeps it whatever happens to the policy, as in RabbitMQ. The header does not
// count towards max.message.bytes.
func (p *Partition) limitTTL(b batch.Batch, opts *produceOptions) (batch.Batch, error) {
	if !p.IsQueue() {
		return b, nil
	}
	most := p.image().Routing.MessageTTL(p.Topic)
	if opts.policyTTL = most >= 0; !opts.policyTTL {
		return b, nil
	}
	if b.Codec() != batch.CodecNone {
		p.slots <- struct{}{}
		defer func() { <-p.slots }()
	}
	limit := batch.RecordHeader{Key: []byte(queueing.TTLHeader), Value: strconv.AppendInt(nil, most, 10)}
	var headers []batch.RecordHeader
	return b.WithHeaders(batch.DefaultMaxInflate, func(present []batch.RecordHeader) []batch.RecordHeader {
		ttl, found := limit, false
		headers = headers[:0]
		for _, h := range present {
			if string(h.Key) != queueing.TTLHeader {
				headers = append(headers, h)
			} else if own, valid := queueing.TTLMillis(h.Value); valid && own < most && !found {
				ttl, found = h, true
			}
		}
		headers = append(headers, ttl)
		return headers
	})
}
