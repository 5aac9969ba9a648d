package partition

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
)

// produceOnce is produce for a queue that takes no message twice. b was validated and h is its
// header.
//
// A batch that has only duplicates is answered with the offset of the first original, and is
// not stored. Otherwise the duplicates are taken out, and their offsets stay empty, as after a
// compaction. An idempotent producer's batch is stored even if it is empty then, because its
// sequence numbers must go on.
//
// A record may repeat one that is in flight. Its producer waits here until the original is committed,
// so that it is never told of a record that gets lost.
func (p *Partition) produceOnce(b batch.Batch, h batch.Header, opts produceOptions) (*Append, error) {
	if h.IsTransactional() {
		return nil, fmt.Errorf("%w: topic %s has queue.deduplication, and takes no transactions: "+
			"an original could be aborted after its duplicate was refused", kerr.PolicyViolation, p.Topic)
	}
	d, err := p.deduplicated()
	if err != nil {
		return nil, err
	}
	all, err := d.identify(b, &h)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(p.life, readyTimeout)
	defer cancel()
	if d.untilDone {
		if err := p.freeIDs(ctx, d, all.ids); err != nil {
			return nil, err
		}
	}
	for {
		a, original, err := p.produceNew(d, b, h, all, opts)
		if original == nil {
			return a, err
		}
		if err := original.proposal.Wait(ctx); err != nil {
			return nil, produceError(err)
		}
	}
}

// freeIDs frees those of the ids whose records wait only for the commit of their acknowledgement, or for
// groups that do not want them. Otherwise a duplicate would be dropped although no worker will get its original.
func (p *Partition) freeIDs(ctx context.Context, d *deduplication, ids []recordID) error {
	taken := map[recordID]log.Offset{}
	p.mu.Lock()
	if p.ids == d {
		d.applySettled()
		for _, id := range ids {
			if s, ok := d.open.find(id); ok {
				taken[id] = s.offset
			}
		}
	}
	p.mu.Unlock()
	for id, offset := range taken {
		if err := p.delivery.AwaitDone(ctx, offset); err != nil {
			return err
		}
		if p.delivery.Refused(offset) {
			p.mu.Lock()
			d.open.free(id, offset)
			p.mu.Unlock()
		}
	}
	return nil
}

// identities are the ids of a batch's records.
type identities struct {
	ids       []recordID
	addressed map[int]addressedID // by index: the records that only one group gets
}

// addressedID is the recipient of a record, and the id that the record would have without one.
type addressedID struct {
	id    recordID
	group string
}

func (d *deduplication) identify(b batch.Batch, h *batch.Header) (identities, error) {
	all := identities{make([]recordID, 0, h.Count), map[int]addressedID{}}
	r := b.Records(batch.DefaultMaxInflate)
	defer r.Close()
	for r.Next() {
		rec := r.Record()
		id, group := idOf(&rec, d.content), queueing.RecipientOf(d.delivery.Topic, &rec)
		if group != "" {
			all.addressed[len(all.ids)] = addressedID{id, group}
		}
		all.ids = append(all.ids, id.forGroup(group))
	}
	return all, r.Err()
}

// produceNew proposes the records of a batch that are new. If one repeats a record in flight, it
// returns the batch of that one, and must be called again when its outcome is known.
func (p *Partition) produceNew(
	d *deduplication, b batch.Batch, h batch.Header, all identities, opts produceOptions,
) (a, original *Append, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	g, l, err := p.leaderForProposal()
	if err != nil {
		return nil, nil, err
	}
	if p.ids != d || d.term != l {
		return nil, nil, fmt.Errorf("%w: the leadership or the topic's configuration has changed meanwhile", kerr.NotLeaderForPartition)
	}
	d.applySettled()
	d.expire(p.now())
	d.open.prune(2 * len(all.ids)) // faster than ids are added
	var found duplicates
	if !opts.fromBroker {
		if found, original = d.find(all, p.logStartOffset(), h.MaxTimestamp); original != nil {
			return nil, original, nil
		}
	}
	h.BaseOffset = 0
	a = &Append{partition: p, batch: b, header: h}
	if found.count > 0 {
		if err := a.remove(&found); err != nil {
			return nil, nil, err
		}
		if found.all() && h.ProducerID < 0 {
			return a, nil, nil
		}
	}
	if err := d.memory.Check(int64(found.newIDs)); err != nil {
		return nil, nil, err
	}
	if h.ProducerID >= 0 {
		if earlier, err := p.machine.admitBatch(a, nil); err != nil || earlier != nil {
			return earlier, nil, err
		}
	}
	if err := p.admitToQueue(a, opts); err != nil {
		return nil, nil, err
	}
	if p.propose(g, l, a); !a.proposal.Failed() {
		d.propose(a, all.ids, &found)
	}
	return a, nil, nil
}

// duplicates tells which records of a batch repeat earlier ones.
type duplicates struct {
	originals []originalRecord // for each record; new ones have the offset noOffset
	count     int              // of records that are not new
	newIDs    int              // of records that are new and have an id
}

// originalRecord is a record that another one repeats.
type originalRecord struct {
	storedRecord

	index int // in the batch, if the offset is inSameBatch
}

// inSameBatch is the offset of an original that is in the same batch.
const inSameBatch log.Offset = -2

func (r *duplicates) all() bool { return r.count > 0 && r.count == len(r.originals) }

// consecutive says whether the originals have consecutive offsets, as in a batch that was sent again.
func (r *duplicates) consecutive() bool {
	for i := range r.originals {
		if r.originals[i].offset != r.originals[0].offset+log.Offset(i) {
			return false
		}
	}
	return true
}

// Repeated tells that a record of a batch was not stored, because it repeats an earlier one.
type Repeated struct {
	Index    int // in the batch
	Original log.Offset
}

// list returns the duplicates of a batch that got the offset base.
func (r *duplicates) list(base log.Offset) []Repeated {
	if r == nil {
		return nil
	}
	all := make([]Repeated, 0, r.count)
	for i, o := range r.originals {
		if o.offset == noOffset {
			continue
		}
		if o.offset == inSameBatch {
			if first := r.originals[o.index].offset; first != noOffset {
				o.offset = first
			} else {
				o.offset = base + log.Offset(o.index)
			}
		}
		all = append(all, Repeated{i, o.offset})
	}
	return all
}

// find looks for the originals of records. Those before the log start do not count: somebody has
// deleted them, because a queue deletes nothing within the window by itself. If an original is in
// flight, find returns its batch.
func (d *deduplication) find(all identities, start log.Offset, now int64) (found duplicates, inFlight *Append) {
	ids := all.ids
	found.originals = make([]originalRecord, len(ids))
	seen := make(map[recordID]int, len(ids)) // the first record of this batch with an id
	for i, id := range ids {
		found.originals[i].offset = noOffset
		if id == (recordID{}) {
			continue
		}
		if first, again := seen[id]; again {
			found.originals[i] = originalRecord{storedRecord{offset: inSameBatch}, first}
			found.count++
			continue
		}
		seen[id] = i
		stored, ok := d.original(id, now)
		if ref, proposed := d.proposed[id]; proposed {
			if !ref.in.Settled() || ref.in.proposal.Err() != nil {
				return found, ref.in
			}
			stored, ok = storedRecord{ref.in.base + log.Offset(ref.delta), ref.in.header.MaxTimestamp}, true
			if d.untilDone {
				ok = !d.open.done(stored.offset)
			}
		}
		if to, addressed := all.addressed[i]; addressed && !ok && d.untilDone {
			stored, ok = d.open.find(to.id)
			ok = ok && d.delivery.Needs(to.group, stored.offset)
		}
		if !ok || stored.offset < start {
			found.newIDs++
			continue
		}
		found.originals[i].storedRecord = stored
		found.count++
	}
	return found, nil
}

// remove takes the duplicates out of a batch that was not proposed yet. If none is left, a
// answers with the offset of the first original. But an idempotent producer may send a batch again
// of which only some records were repeated. It gets the same response as before, so the originals
// must have consecutive offsets.
func (a *Append) remove(found *duplicates) error {
	a.dropped = found
	if found.all() {
		first := found.originals[0]
		a.duplicate = sequenced{base: first.offset, timestamp: first.time}
		if found.consecutive() {
			a.original = &first.offset
		}
		if a.header.ProducerID < 0 {
			a.batch = nil
			return nil
		}
	}
	received, byBroker := a.header.MaxTimestamp, a.header.IsLogAppendTime()
	i := -1
	b, err := a.batch.Filter(batch.DefaultMaxInflate, func(batch.Record) bool {
		i++
		return found.originals[i].offset == noOffset
	})
	if err != nil {
		return err
	}
	b.SetMaxTimestamp(received, byBroker) // see validate
	a.batch, a.header = b, b.Header()
	a.header.BaseOffset = 0
	return nil
}

// propose remembers the new records of a batch that was just proposed.
func (d *deduplication) propose(a *Append, ids []recordID, found *duplicates) {
	before := len(d.proposed)
	for i, id := range ids {
		if id != (recordID{}) && (found.count == 0 || found.originals[i].offset == noOffset) {
			d.proposed[id] = recordRef{a, i}
		}
	}
	d.memory.Add(int64(len(d.proposed) - before))
	d.inFlight = append(d.inFlight, proposedIDs{a, ids})
}

// applySettled moves the records whose batches were committed from proposed to the others, and
// forgets those whose batches have failed.
func (d *deduplication) applySettled() {
	before := len(d.proposed)
	for len(d.inFlight) > 0 && d.inFlight[0].in.Settled() {
		a, ids := d.inFlight[0].in, d.inFlight[0].ids
		d.inFlight = d.inFlight[1:]
		for i, id := range ids {
			if ref := d.proposed[id]; ref.in != a || ref.delta != i {
				continue
			}
			delete(d.proposed, id)
			if a.proposal.Err() == nil {
				d.remember(id, storedRecord{a.base + log.Offset(i), a.header.MaxTimestamp})
			}
		}
	}
	d.memory.Add(int64(len(d.proposed) - before))
}
