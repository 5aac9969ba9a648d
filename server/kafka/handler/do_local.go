package handler

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/queueing"
	"balsa/server/access"
)

// directRequest is a request that came over no connection. It has a value, or else an encoded body.
type directRequest struct {
	key, version int16
	value        kmsg.Request
	body         []byte
	size         int
}

const (
	// envelopeBytes is about the size of a request without its records.
	envelopeBytes = 64
	// maxValueRanges keeps the tagged fields of a ShareAcknowledge within the limit of the decoder.
	maxValueRanges = 1000
)

// localRequest passes the requests that each message of a queue needs as values. With one partition they
// are far within the limits that decoding checks. Other requests are encoded, which also copies them.
func localRequest(request kmsg.Request) directRequest {
	r := directRequest{key: request.Key(), version: request.GetVersion(), size: envelopeBytes}
	switch req := request.(type) {
	case *kmsg.ProduceRequest:
		if req.Version >= 13 && req.TransactionID == nil && len(req.Topics) == 1 && len(req.Topics[0].Partitions) == 1 {
			// The guard changes the lists, and the log keeps and changes the batch.
			own, t, p := *req, req.Topics[0], req.Topics[0].Partitions[0]
			p.Records = bytes.Clone(p.Records)
			t.Topic, t.Partitions = "", []kmsg.ProduceRequestTopicPartition{p} // this version has only the id
			own.Topics = []kmsg.ProduceRequestTopic{t}
			r.value, r.size = &own, r.size+len(p.Records)
		}
	case *kmsg.ShareAcknowledgeRequest:
		if req.Version >= 2 && len(req.Topics) == 1 && len(req.Topics[0].Partitions) == 1 &&
			len(req.Topics[0].Partitions[0].AcknowledgementBatches) <= maxValueRanges {
			r.value = req // nothing changes or keeps it
		}
	}
	if r.value == nil {
		r.body = request.AppendTo(nil)
		r.size = len(r.body)
	}
	return r
}

// Leaders describes a topic for a front end in this process, without a request. ok is false unless the
// caller may describe the topic, and each partition has a leader. A Metadata request then says why.
func (d *Dispatcher) Leaders(caller access.Caller, topic string) (l queueing.Leaders, ok bool) {
	b, r := d.broker, Request{Caller: caller}
	img := b.Metadata.Image()
	t := img.Topic(topic)
	r.renewRights(b)
	if t == nil || b.isolated() || !r.Rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, topic) {
		return l, false
	}
	l.ID, l.Nodes = t.ClientID(), make([]int32, len(t.Partitions))
	for i := range l.Nodes {
		leader := b.Metadata.Leader(t.ID, int32(i)).Leader
		if !b.connectable(img, leader) {
			return l, false
		}
		l.Nodes[i] = int32(leader)
	}
	if l.IsQueue = b.Configs.IsQueue(img, topic); l.IsQueue {
		placement := img.Placement(topic)
		l.Content, l.Keyless = placement.Content, placement.Keyless
	}
	return l, true
}
