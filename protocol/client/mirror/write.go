package mirror

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
)

// write is the next part of a partition's copy.
type write struct {
	partition
	mirroring.Write

	cursor  *cursor // only the lane's goroutine may use it
	batches []byte
	records int64
	next    int64 // the end of the copy afterwards

	done chan struct{} // is closed when err is set
	err  error
}

func (w *write) wait() error {
	<-w.done
	return w.err
}

// errOvertaken means that the copy does not end where a write expects it, because another command copies
// the same partition.
var errOvertaken = errors.New("another command has written first")

// startWrites sends the writes of a fetch to the target, and waits for those of the fetch before. It leaves
// out the writes whose cursor has failed since their fetch.
//
// The writes go in several requests, and each waits only for the earlier writes to its own partitions. So
// the target reads one request while it fsyncs another.
func (l *lane) startWrites(ctx context.Context, writes []*write) {
	writes = slices.DeleteFunc(writes, func(w *write) bool { return !w.cursor.located })
	earlier := make(map[partitionKey]*write, len(l.writing))
	for _, w := range l.writing {
		earlier[w.key()] = w
	}
	for request := range inRequests(writes) {
		done := make(chan struct{})
		for _, w := range request {
			w.done = done
		}
		go func() {
			defer close(done)
			l.sendAfter(ctx, request, earlier)
		}()
	}
	l.awaitWrites()
	l.writing = writes
}

// requestBytes is the size up to which writes share a request.
const requestBytes = 2_000_000

// inRequests yields the runs of writes that share a request. A larger write has one of its own.
func inRequests(writes []*write) iter.Seq[[]*write] {
	return func(yield func([]*write) bool) {
		for len(writes) > 0 {
			n, bytes := 1, len(writes[0].batches)
			for ; n < len(writes) && bytes+len(writes[n].batches) <= requestBytes; n++ {
				bytes += len(writes[n].batches)
			}
			if !yield(writes[:n]) {
				return
			}
			writes = writes[n:]
		}
	}
}

// sendAfter sends writes when the earlier ones to their partitions have ended, and sets their errors. A write
// fails with its earlier one.
func (m *Mirror) sendAfter(ctx context.Context, writes []*write, earlier map[partitionKey]*write) {
	var due []*write
	for _, w := range writes {
		if before := earlier[w.key()]; before != nil {
			w.err = before.wait()
		}
		if w.err == nil {
			due = append(due, w)
		}
	}
	results := askLeaders(ctx, m, due, m.store)
	for _, w := range due {
		w.err = results[w.key()].err
	}
}

// awaitWrites waits for all writes in flight. A failed write fails its cursor.
func (l *lane) awaitWrites() {
	for _, w := range l.writing {
		if err := w.wait(); err != nil {
			l.fail(w.cursor, atTarget(err))
		}
	}
	l.writing = nil
}

// store sends writes to their leader, and records the progress.
func (m *Mirror) store(ctx context.Context, leader kmsg.Requestor, writes []*write) answers[struct{}] {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, int32(requestTimeout.Milliseconds())
	names := map[[16]byte]string{}
	for same := range byTopic(writes) {
		t := same[0].topic
		rt := kmsg.ProduceRequestTopic{Topic: t.name, TopicID: t.target.id}
		for _, w := range same {
			rp := kmsg.ProduceRequestTopicPartition{Partition: w.index, Records: w.batches}
			rp.UnknownTags.Set(tagged.MirrorWrite, wire.Append(nil, &w.Write))
			rt.Partitions = append(rt.Partitions, rp)
		}
		req.Topics, names[t.target.id] = append(req.Topics, rt), t.name
	}
	resp, err := req.RequestWith(ctx, leader)
	all := unanswered[struct{}](writes, err)
	if err != nil {
		return all
	}
	for _, st := range resp.Topics {
		for _, sp := range st.Partitions {
			err := kafkaerr.FromCode(sp.ErrorCode, sp.ErrorMessage)
			if errors.Is(err, kerr.OffsetOutOfRange) {
				err = errOvertaken
			}
			all[partitionKey{cmp.Or(st.Topic, names[st.TopicID]), sp.Partition}] = answer[struct{}]{err: err}
		}
	}
	for _, w := range writes {
		if all[w.key()].err == nil {
			w.progress().reach(w.Start, w.next)
			w.progress().succeed()
			m.bytes.Add(int64(len(w.batches)))
			m.records.Add(w.records)
		}
	}
	return all
}
