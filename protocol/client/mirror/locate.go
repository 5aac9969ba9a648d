package mirror

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/mirroring"
)

// A source may lose records and give their offsets to others, for example in an unclean election. So
// after every error and every change of its leader, a lane proves that the source's log continues the
// copy. The source must reach the copy's end, the leader epoch of the copy's last batch must last that
// far (KIP-320), and the source must have the same batch there. The first fetch checks the batch.

var errPromoted = errors.New("the topic is promoted")

// locate finds the positions of the cursors that have none.
func (l *lane) locate(ctx context.Context) {
	if time.Since(l.due) > refreshInterval { // the process was suspended, and may have missed anything
		for _, c := range l.cursors {
			c.located = false
		}
	}
	var due []partition
	for _, c := range l.cursors {
		if !c.located && !time.Now().Before(c.retry) {
			due = append(due, c.partition)
		}
	}
	if len(due) == 0 {
		return
	}
	l.awaitWrites()
	before := make([]int64, len(due))
	for i, p := range due {
		before[i] = p.progress().read().end
	}
	states := askLeaders(ctx, l.Mirror, due, readStates) // first, because another command may move them on
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	starts, ends := l.listOffsets(ctx, due, earliest), l.listOffsets(ctx, due, latest)
	epochEnds := l.epochEnds(ctx, due, states)
	for i, p := range due {
		key, c := p.key(), l.byKey[p.key()]
		err := cmp.Or(atTarget(states[key].err), atSource(cmp.Or(starts[key].err, ends[key].err, epochEnds[key].err)))
		if states[key].err == nil {
			p.progress().locate(states[key].value, before[i])
		}
		if err == nil {
			source := bounds{start: starts[key].value, end: ends[key].value}
			err = c.place(states[key].value, source, epochEnds[key].value, l.SkipDeleted)
		}
		if err != nil {
			l.fail(c, err)
		} else if c.from > c.end && c.hasBegun() {
			l.tell("%s/%d: offsets %d to %d are skipped, because the source has deleted them",
				p.topic.name, p.index, c.end, c.from-1)
		}
	}
}

// place sets the cursor to the end of the copy. epochEnd is where the epoch of the copy's last batch
// ends in the source, or -1.
func (c *cursor) place(copied mirroring.State, source bounds, epochEnd int64, skipDeleted bool) error {
	last := copied.Last
	c.hasRecords = last.Next > 0
	switch {
	case copied.Phase > mirroring.Copying:
		return errPromoted
	case source.end < copied.End:
		return stopf("the source has lost records: it ends before offset %d, which the copy has: %s",
			copied.End-1, keepOrStartAgain)
	case c.hasRecords && epochEnd >= 0 && epochEnd < last.Next:
		return divergedAt(epochEnd)
	case c.hasRecords && c.sourceEpoch() >= 0 && c.sourceEpoch() < last.Epoch:
		return stopf("the source has gone back from leader epoch %d to %d, as after a restore: %s",
			last.Epoch, c.sourceEpoch(), keepOrStartAgain)
	case source.start > copied.End && c.hasBegun() && !skipDeleted:
		return stopf("the source has deleted records from offset %d on before they were copied: "+
			"`balsa mirror run --skip-deleted` goes on without them", copied.End)
	}
	c.located, c.start, c.end, c.from = true, copied.Start, copied.End, max(copied.End, source.start)
	c.last, c.unverified = last, last.Next > source.start
	return nil
}

// hasBegun is false while the copy may still begin wherever the source does.
func (c *cursor) hasBegun() bool {
	return c.hasRecords || c.topic.note.Complete > 0 || !c.progress().read().complete.IsZero()
}

func divergedAt(offset int64) error {
	return stopf("the source has lost records, and has others than the copy at offset %d: %s",
		offset, keepOrStartAgain)
}

// listOffsets asks the source where partitions begin or end.
func (l *lane) listOffsets(ctx context.Context, partitions []partition, timestamp int64) answers[int64] {
	resp, err := listRequest(partitions, timestamp, partition.sourceEpoch).RequestWith(ctx, l.broker)
	all := unanswered[int64](partitions, err)
	if err != nil {
		return all
	}
	for _, st := range resp.Topics {
		for _, sp := range st.Partitions {
			if sp.ErrorCode != 0 || sp.Offset >= 0 {
				all[partitionKey{st.Topic, sp.Partition}] = answer[int64]{sp.Offset, kerr.ErrorForCode(sp.ErrorCode)}
			}
		}
	}
	return all
}

// epochEnds asks the source where the epochs of the copies' last batches end. The answer is -1 if there
// is no such batch, or if the source does not know.
func (l *lane) epochEnds(ctx context.Context, partitions []partition, states answers[mirroring.State]) answers[int64] {
	all := answers[int64]{}
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	for same := range byTopic(partitions) {
		rt := kmsg.OffsetForLeaderEpochRequestTopic{Topic: same[0].topic.name}
		for _, p := range same {
			all[p.key()] = answer[int64]{value: -1}
			if last := states[p.key()].value.Last; last.Next > 0 && last.Epoch >= 0 {
				rt.Partitions = append(rt.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
					Partition: p.index, CurrentLeaderEpoch: p.sourceEpoch(), LeaderEpoch: last.Epoch,
				})
				all[p.key()] = answer[int64]{err: errNoAnswer}
			}
		}
		if len(rt.Partitions) > 0 {
			req.Topics = append(req.Topics, rt)
		}
	}
	if len(req.Topics) == 0 {
		return all
	}
	resp, err := req.RequestWith(ctx, l.broker)
	if err != nil {
		return unanswered[int64](partitions, err)
	}
	for _, st := range resp.Topics {
		for _, sp := range st.Partitions {
			all[partitionKey{st.Topic, sp.Partition}] = answer[int64]{sp.EndOffset, kerr.ErrorForCode(sp.ErrorCode)}
		}
	}
	return all
}
