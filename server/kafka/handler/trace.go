package handler

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/server/trace"
)

// trace returns a batch whose records may get spans; nil if there are no traces.
func (p *producing) trace(t *metadata.Topic, rp *kmsg.ProduceRequestTopicPartition) *trace.Batch {
	at := trace.Partition{Topic: t.Name, ID: t.ID, Partition: rp.Partition}
	return p.broker.Tracer.Produce(at, p.clientID, rp.Records, p.began)
}

// traceCommitted tells the tracer of a committed batch which nodes have it.
func (p *producing) traceCommitted(w *produceWait, number int32, done partition.Produced) {
	var nodes []int32
	assigned, _ := p.img.Partition(w.sent.Topic, number)
	if replica, err := p.broker.Partitions.Get(w.sent.Topic, number); err == nil {
		for _, node := range assigned.Replicas {
			if replica.HasUpTo(node, done.BaseOffset+1) {
				nodes = append(nodes, int32(node))
			}
		}
	}
	var repeated []int
	for _, r := range done.Repeated {
		repeated = append(repeated, r.Index)
	}
	w.traced.Committed(int64(done.BaseOffset), nodes, repeated)
}

// trace tells the tracer which records the client gets.
func (f *fetching) trace(r *Request) {
	if f.broker.Tracer == nil {
		return
	}
	for i := range f.results {
		if got := &f.results[i]; got.slice.Bytes > 0 {
			f.broker.Tracer.Delivered(trace.Delivery{
				Partition: trace.Partition{ID: got.topicID, Partition: got.response.Partition},
				First:     got.partition.offset, Last: int64(got.slice.NextOffset) - 1,
				ClientID: r.Caller.ClientID, Began: r.began, Ended: time.Now(),
			})
		}
	}
}

// trace tells the tracer which records the member gets.
func (f *shareFetching) trace(r *Request) {
	if f.broker.Tracer == nil {
		return
	}
	for i := range f.results {
		got := &f.results[i]
		for _, a := range got.response.Acquired {
			f.broker.Tracer.Delivered(trace.Delivery{
				Partition: trace.Partition{ID: got.topicID, Partition: got.response.Partition},
				First:     a.FirstOffset, Last: a.LastOffset, Count: int32(a.DeliveryCount),
				ClientID: r.Caller.ClientID, Group: f.group, Began: r.began, Ended: time.Now(),
			})
		}
	}
}
