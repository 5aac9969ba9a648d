package partition

import (
	"fmt"
	"slices"

	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
)

// A redrive sends a dead letter to the topic that its headers name, with the rights of whoever runs
// the redrive. So a client must not be able to name a topic there to which it may not write itself.
// Such a record gets queueing.UnverifiedHeader. It is not refused, because programs that copy
// dead letters keep their headers.

// posesAsLetter says whether a record names an origin to which its sender may not write. A group
// counts as one if a queue has its name: dead letters of that queue's subscriptions go back there.
func (p *Partition) posesAsLetter(rec *batch.Record, mayWrite func(topic string) bool) bool {
	if len(rec.Headers) > 0 && string(rec.Headers[0].Key) == queueing.UnverifiedHeader {
		return false // it has the mark already
	}
	return slices.ContainsFunc(rec.Headers, func(h batch.RecordHeader) bool {
		switch string(h.Key) {
		case queueing.TopicHeader, queueing.QueueHeader:
			return len(h.Value) > 0 && !mayWrite(string(h.Value))
		case queueing.GroupHeader:
			return p.resolver.IsQueue(p.image(), string(h.Value)) && !mayWrite(string(h.Value))
		}
		return false
	})
}

// markForged returns b, or a copy in which the records that pose as dead letters or as another
// user's are marked. b was validated, and has the header h. Errors are those of package batch.
func (p *Partition) markForged(b batch.Batch, h *batch.Header, opts *produceOptions) (batch.Batch, error) {
	p.slots <- struct{}{}
	defer func() { <-p.slots }()
	mark := batch.RecordHeader{Key: []byte(queueing.UnverifiedHeader), Value: []byte("true")}
	var records []batch.Record
	marked, size := false, 0
	all := b.Records(maxMarkedBytes)
	defer all.Close()
	for all.Next() {
		rec := all.Record()
		if size += rec.Size() + recordOverhead*(1+len(rec.Headers)); size > maxMarkedBytes {
			return nil, fmt.Errorf("%w: a batch with the headers %s* or %s may take %d bytes when it is decoded",
				batch.ErrTooLarge, queueing.DeadLetterHeaderPrefix, queueing.UserIDHeader, maxMarkedBytes)
		}
		if rec = cloneRecord(&rec); p.posesAsLetter(&rec, opts.mayWrite) {
			rec.Headers, marked = slices.Insert(rec.Headers, 0, mark), true
		}
		marked = opts.user != "" && renameForgedUser(&rec, opts.user) || marked
		records = append(records, rec)
	}
	if err := all.Err(); err != nil || !marked {
		return b, err
	}
	return batch.BuildRecords(records, batch.BuildOptions{
		Codec: h.Codec(), Transactional: h.IsTransactional(),
		Producer: &batch.Producer{ID: h.ProducerID, Epoch: h.ProducerEpoch, Sequence: h.BaseSequence},
	})
}

const (
	// maxMarkedBytes bounds the memory for the records of a batch that is copied.
	maxMarkedBytes = 64 << 20
	// recordOverhead is about the memory for a record or a header, without its bytes.
	recordOverhead = 96
)

// cloneRecord copies a record whose memory is reused. It keeps null distinct from empty.
func cloneRecord(rec *batch.Record) batch.Record {
	c := batch.Record{Timestamp: rec.Timestamp, Key: slices.Clone(rec.Key), Value: slices.Clone(rec.Value)}
	for _, h := range rec.Headers {
		c.Headers = append(c.Headers, batch.RecordHeader{Key: slices.Clone(h.Key), Value: slices.Clone(h.Value)})
	}
	return c
}
