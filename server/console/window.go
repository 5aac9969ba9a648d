package console

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/memory"
	"balsa/log/batch"
)

// window is the part of a cursor's range that one round reads. Kafka returns records only in
// ascending order. So a reading that begins with the newest message reads the last records of the
// cursor's range, and then reverses them.
type window struct {
	*reading
	*cursor

	begin   int64 // the first offset of the window, if newestFirst
	next    int64 // the first offset that was not read
	found   []message
	dropped bool // there were more messages than the cursor can take
	bytes   int64
	records int64
}

// beginBack lets the window begin n records before the end of the cursor's range.
func (w *window) beginBack(n int64) {
	w.begin = max(w.from, w.to-n)
	w.next, w.found, w.dropped, w.bytes, w.records = w.begin, nil, false, 0, 0
}

// take adds an answer to the window. It returns true if the window needs no further request.
func (w *window) take(got map[int32]*kmsg.FetchResponseTopicPartition) bool {
	p := got[w.partition]
	switch {
	case p == nil || p.ErrorCode != 0 && p.ErrorCode != kerr.OffsetOutOfRange.Code:
		return w.fail()
	case p.ErrorCode != 0: // records were deleted meanwhile
		w.from = min(max(w.next+1, p.LogStartOffset), w.to)
		w.next, w.begin = w.from, w.from
		return w.next >= w.to
	case isEmpty(got): // compaction has removed the last records
		w.next = w.to
	}
	if !w.read(p) {
		return w.fail()
	}
	if w.newestFirst && w.next < w.to {
		if w.bytes > maxWindowBytes && w.to-w.begin > 1 {
			w.beginBack(max(1, min(windowBytes/max(1, w.size), (w.to-w.begin)/2)))
		}
		return false
	}
	w.finish()
	return true
}

// read reads the batches of an answer one by one, because a few compressed bytes can be a large
// message. It returns false if they are damaged.
func (w *window) read(p *kmsg.FetchResponseTopicPartition) bool {
	defer w.decodeFound()
	for raw := p.RecordBatches; len(raw) > 0 && w.next < w.to && w.bytes <= maxWindowBytes && (w.newestFirst || !w.dropped); {
		if len(raw) < batch.HeaderLen {
			break // the last batch of an answer can be a part
		}
		h, err := batch.ParseHeader(raw)
		if err != nil {
			return false
		}
		if int(h.Length) > len(raw) {
			break
		}
		one := *p
		one.RecordBatches, raw = raw[:h.Length], raw[h.Length:]
		size := int64(h.Length)
		decoded, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{
			Topic: w.topic, Partition: w.partition, Offset: w.next, IsolationLevel: kgo.ReadCommitted(),
		}, &one, measured{&size}, nil)
		if decoded.Err != nil {
			return false
		}
		for _, record := range decoded.Records {
			if record.Offset < w.to && (w.matches == nil || w.matches(record)) {
				w.keep(record)
			}
		}
		w.next = max(w.next, next, int64(h.BaseOffset)+int64(h.LastOffsetDelta)+1)
		w.count(size, int64(len(decoded.Records)))
		if end, ok, _ := batch.ParseEndTransaction(one.RecordBatches); ok && !end.Commit {
			p.AbortedTransactions = withoutFirst(p.AbortedTransactions, end.ProducerID)
		}
	}
	return true
}

func (w *window) count(bytes, records int64) {
	w.reading.bytes += bytes
	w.bytes += bytes
	if w.records += records; w.records > 0 {
		w.size = max(1, w.bytes/w.records)
	}
}

// withoutFirst removes the first aborted transaction of a producer. Its end has been read, so the
// next batches of the producer belong to others.
func withoutFirst(aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction, producer int64) []kmsg.FetchResponseTopicPartitionAbortedTransaction {
	first := slices.IndexFunc(aborted, func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool { return t.ProducerID == producer })
	if first < 0 {
		return aborted
	}
	return slices.Delete(slices.Clone(aborted), first, first+1)
}

// measured decompresses batches, and adds up their real size.
type measured struct{ bytes *int64 }

// Decompress implements kgo.Decompressor.
func (m measured) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	data, err := batch.Decompress(batch.Codec(codec), src, memory.InflatedBatch.Bytes())
	*m.bytes += int64(len(data))
	return data, err
}

func isEmpty(got map[int32]*kmsg.FetchResponseTopicPartition) bool {
	for _, p := range got {
		if len(p.RecordBatches) > 0 {
			return false
		}
	}
	return true
}

// fail gives the partition up.
func (w *window) fail() bool {
	w.failed = append(w.failed, w.partition)
	w.from = w.to
	return true
}

// keep adds a message. If the cursor cannot take all messages, the window keeps the last ones if
// newestFirst is set, and else the first ones.
func (w *window) keep(record *kgo.Record) {
	room := w.limit - len(w.cursor.found)
	switch {
	case len(w.found) < room:
	case !w.newestFirst:
		w.dropped = true
		return
	default:
		w.dropped = true
		w.found = slices.Delete(w.found, 0, 1)
	}
	m := messageOf(record)
	if w.annotate != nil {
		w.annotate(&m, record)
	}
	if w.decode != nil {
		m.record = record
	}
	w.found = append(w.found, m)
}

// decodeFound decodes the messages that an answer has added. keep would decode many in vain.
func (w *window) decodeFound() {
	for i := range w.found {
		if m := &w.found[i]; m.record != nil {
			m.showDecoded(w.decode(m.record))
			m.record = nil
		}
	}
}

// finish gives the messages to the cursor, which continues after them.
func (w *window) finish() {
	last := w.next
	if w.newestFirst {
		last = w.begin
		slices.Reverse(w.found)
	}
	if w.dropped {
		last = w.found[len(w.found)-1].Offset
		if !w.newestFirst {
			last++
		}
	}
	w.cursor.found = append(w.cursor.found, w.found...)
	if w.newestFirst {
		w.to = last
	} else {
		w.from = min(last, w.to)
	}
}
