package partition

import (
	"fmt"
	"slices"

	"balsa/internal/deadletter"
	"balsa/log/batch"
)

// A redrive sends a dead letter to the topic that its headers name, with the rights of whoever runs
// the redrive. So a client must not be able to name a topic there to which it may not write itself.
// Such a record gets deadletter.UnverifiedHeader. It is not refused, because programs that copy
// dead letters keep their headers.

// posesAsLetter says whether a record names a topic of origin to which its sender may not write.
func posesAsLetter(rec *batch.Record, mayWrite func(topic string) bool) bool {
	if len(rec.Headers) > 0 && string(rec.Headers[0].Key) == deadletter.UnverifiedHeader {
		return false // it has the mark already
	}
	return slices.ContainsFunc(rec.Headers, func(h batch.RecordHeader) bool {
		names := string(h.Key) == deadletter.TopicHeader || string(h.Key) == deadletter.QueueHeader
		return names && len(h.Value) > 0 && !mayWrite(string(h.Value))
	})
}

// markPosing returns b, or a copy in which the records that pose as dead letters are marked. b was
// validated, and has the header h. Errors are those of package batch.
func (p *Partition) markPosing(b batch.Batch, h *batch.Header, mayWrite func(topic string) bool) (batch.Batch, error) {
	p.slots <- struct{}{}
	defer func() { <-p.slots }()
	mark := batch.RecordHeader{Key: []byte(deadletter.UnverifiedHeader), Value: []byte("true")}
	var records []batch.Record
	marked, size := false, 0
	all := b.Records(batch.DefaultMaxInflate)
	defer all.Close()
	for all.Next() {
		rec := all.Record()
		poses := posesAsLetter(&rec, mayWrite)
		marked = marked || poses
		if size += rec.Size() + recordOverhead*(1+len(rec.Headers)); size > maxMarkedBytes {
			records = nil
			continue
		}
		if rec = cloneRecord(&rec); poses {
			rec.Headers = slices.Insert(rec.Headers, 0, mark)
		}
		records = append(records, rec)
	}
	switch err := all.Err(); {
	case err != nil || !marked:
		return b, err
	case records == nil:
		return nil, fmt.Errorf("%w: records with the header %s take more than %d bytes uncompressed",
			batch.ErrTooLarge, deadletter.TopicHeader, maxMarkedBytes)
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
