package push

import (
	"cmp"
	"context"
	"slices"
	"time"

	"balsa/log"
	"balsa/server/node/peer"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

const (
	// commitTimeout is how long a push waits for the commit of its acquisition.
	commitTimeout = 20 * time.Second
	// unreadableDelay is the pause before an unreadable record is delivered again. It counts as a delivery,
	// so the record becomes a dead letter in the end.
	unreadableDelay = 15 * time.Second
)

// recipient is an attached session at the leader. pusher.mu guards its fields that change.
type recipient struct {
	incarnation
	Profile
	lease *lease

	grant        grant
	ask          int
	taken        int64      // records that the session has confirmed
	pending      int64      // records that were acquired, and have no receipt yet
	pendingBytes int        // of their batches
	queue        []outgoing // the pending records that wait for the sender
	sending      bool       // a goroutine sends them
	removed      bool

	committed   int64 // acknowledgements
	uncommitted []uncommitted

	turn        uint64 // its last one
	pausedUntil time.Time
	activeSince time.Time // see pusher.holdBackSuccessors
	succeeded   bool      // likewise
}

// outgoing is a parcel before its commit.
type outgoing struct {
	*delivery.Delivery // nil: it is empty
	memory             *delivery.Claim
	records, bytes     int
	asked              bool
}

func (r *recipient) credit() int { return int(max(r.grant.limit-r.taken-r.pending, 0)) }

func (r *recipient) accept(g grant) {
	if g.number > r.grant.number {
		r.grant = g
	}
}

// enqueue sends acquired records to their recipient, and returns their number. d may be nil. The caller
// holds p.mu.
func (p *pusher) enqueue(r *recipient, d *delivery.Delivery, asked bool) int {
	o := outgoing{Delivery: d, asked: asked}
	if d != nil {
		o.records, o.bytes = d.Taken()
		o.memory, p.memory = p.memory, nil
		p.count(time.Now(), o.records)
		p.turns++
		r.turn, p.served = p.turns, true
	}
	r.pending, r.pendingBytes, r.queue = r.pending+int64(o.records), r.pendingBytes+o.bytes, append(r.queue, o)
	if !r.sending {
		r.sending = true
		p.service.running.Go(func() { p.sendAll(r) })
	}
	return o.records
}

// sendAll pushes the parcels of a recipient, one at a time.
func (p *pusher) sendAll(r *recipient) {
	for {
		p.mu.Lock()
		if r.sending = len(r.queue) > 0; !r.sending {
			r.queue = nil
			p.mu.Unlock()
			return
		}
		o := r.queue[0]
		r.queue[0], r.queue = outgoing{}, r.queue[1:]
		p.mu.Unlock()
		p.send(r, o)
	}
}

func (p *pusher) send(r *recipient, o outgoing) {
	s := p.service
	var answer receipt
	content, unsendable := p.prepare(r, o)
	err := unsendable
	if err == nil {
		owner, _ := processIn(r.member)
		answer, err = peer.Call(s.life, s.Peers, owner.node, pushService, content)
	}
	o.memory.Release()

	var decisions []*delivery.Decision
	p.lock()
	if (unsendable != nil || answer.stale) && !r.removed { // drop returns its records
		r.queue = slices.Insert(r.queue, 0, o)
	}
	if err == nil && !answer.stale && !r.removed {
		decisions, err = p.applyReceipt(r, o, &answer)
	}
	if err != nil || answer.stale {
		p.drop(r)
	}
	p.unlock()
	for _, d := range decisions {
		ctx, cancel := context.WithTimeout(s.life, commitTimeout)
		_ = p.await(ctx, r, d) // it drops the recipient after an error
		cancel()
	}
}

// prepare returns a parcel when its acquisition is committed.
func (p *pusher) prepare(r *recipient, o outgoing) (parcel, error) {
	content := parcel{incarnation: r.incarnation, asked: o.asked}
	if o.Delivery == nil {
		return content, nil
	}
	ctx, cancel := context.WithTimeout(p.service.life, commitTimeout)
	defer cancel()
	records, err := o.Wait(ctx)
	if err == nil {
		_, _, err = p.admit(r) // the offer of a hand-off may be older than a change of rights
	}
	if err != nil {
		return content, err
	}
	p.service.Guard.ChargePush(r.Caller, p.group, p.TopicPartition, records.Acquired, len(records.Records))
	content.acquired, content.batches, content.maxPriority = records.Acquired, records.Records, records.MaxPriority
	return content, nil
}

// applyReceipt takes back the records that the consumer has not got. The caller holds p.mu.
func (p *pusher) applyReceipt(r *recipient, o outgoing, answer *receipt) (decisions []*delivery.Decision, _ error) {
	r.accept(answer.grant)
	r.taken += answer.taken
	r.pending, r.pendingBytes = r.pending-int64(o.records), r.pendingBytes-o.bytes
	acks := slices.Concat(acksOf(answer.refused, share.Return), acksOf(answer.gaps, share.Gap),
		acksOf(answer.unreadable, share.Release))
	if len(answer.refused) > 0 { // later records must not overtake these
		acks = append(acks, r.recallQueue()...)
	}
	slices.SortFunc(acks, func(a, b share.Ack) int { return cmp.Compare(a.First, b.First) })
	for chunk := range slices.Chunk(acks, share.MaxChangeRuns) {
		d, err := p.engine.Acknowledge(delivery.AcknowledgeArgs{
			Group: p.group, Member: r.member, Acks: chunk, Delay: unreadableDelay,
		})
		if err != nil {
			return nil, err
		}
		decisions = append(decisions, d)
	}
	return decisions, nil
}

// recallQueue empties the parcels that wait for the sender, and returns the acknowledgements that give
// their records back. The caller holds pusher.mu.
func (r *recipient) recallQueue() (acks []share.Ack) {
	asked := false
	for _, o := range r.queue {
		if asked = asked || o.asked; o.Delivery == nil {
			continue
		}
		for _, a := range o.Acquired() {
			acks = append(acks, share.Ack{First: a.First, Last: a.Last, Types: []share.AckType{share.Return}})
		}
		o.memory.Release()
	}
	if r.queue, r.pending, r.pendingBytes = nil, 0, 0; asked {
		r.queue = []outgoing{{asked: true}}
	}
	return acks
}

// acksOf makes ranges of ascending offsets.
func acksOf(offsets []int64, kind share.AckType) (acks []share.Ack) {
	for _, offset := range offsets {
		acks = share.AppendAck(acks, log.Offset(offset), kind)
	}
	return acks
}
