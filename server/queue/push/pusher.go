package push

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/raft"
	"balsa/server/queue/delivery"
)

// A parcel has at most so many records, and bytes unless a single batch is larger.
const (
	maxParcelRecords = 1000
	maxParcelBytes   = 1 << 20
)

// pusher acquires the records of one target for its recipients. It has no goroutine of its own: each
// change between lock and unlock ends with a dispatch.
type pusher struct {
	service *Service
	target
	engine *delivery.Engine
	fetch  *delivery.WaitingFetch
	woken  atomic.Bool // a goroutine is about to dispatch

	mu         sync.Mutex // guards the fields below, and serialises the reads of the log
	closed     bool
	term       raft.Leadership
	stateEpoch int64
	recipients []*recipient
	credit     int64           // of all of them, as the engine last learnt it
	served     bool            // they have got records since then
	offered    *recipient      // for whom the fetch has an open offer; nil: it has none
	memory     *delivery.Claim // for the next parcel; nil: none yet
	starved    chan struct{}   // closed to end the wait for memory; nil: there is none
	timer      *time.Timer     // ends the next pause of a recipient
	rotation
}

// Wake implements delivery.Waker.
func (p *pusher) Wake() bool {
	if p.woken.Swap(true) {
		return false
	}
	p.service.running.Go(func() {
		p.lock()
		p.woken.Store(false)
		p.unlock()
	})
	return true
}

// lock locks p.mu, and ends the fetch's offer, so that the recipients may change.
func (p *pusher) lock() {
	p.mu.Lock()
	if r := p.offered; r != nil {
		p.offered = nil
		if d := p.fetch.Collect(); d != nil {
			p.beginRound(p.enqueue(r, d, false), r)
		}
	}
	if p.starved != nil {
		close(p.starved)
		p.starved = nil
		p.memory.Leave()
	}
}

// unlock pushes as many records as possible, and unlocks p.mu. A pusher without recipients ends.
func (p *pusher) unlock() {
	defer p.mu.Unlock()
	if len(p.recipients) > 0 {
		p.dispatch()
	}
	if len(p.recipients) > 0 || p.closed {
		return
	}
	p.closed = true
	p.memory.Release()
	p.engine.Leave(p.fetch, p.group)
	p.service.mu.Lock()
	defer p.service.mu.Unlock()
	delete(p.service.pushers, p.target)
}

// dispatch acquires records until there are none, or no recipient can take any. The caller holds p.mu.
func (p *pusher) dispatch() {
	now := time.Now()
	p.count(now, 0)
	p.holdBackSuccessors(now)
	for _, r := range p.asking(now) {
		p.answer(r)
	}
	for len(p.recipients) > 0 {
		next := p.choose(p.recipients, now)
		ready := next.recipient != nil && p.starved == nil
		supply, err := p.stand(delivery.Demand{Credit: next.credit, Ready: ready, Served: p.served})
		if err != nil || !ready {
			break
		}
		if !next.removed && p.serve(next, supply.Available) {
			break
		}
	}
	if p.offered == nil && p.starved == nil {
		p.memory.ReleaseUnused()
	}
	p.setTimer(now)
}

// stand tells the engine the demand. After an error, a new term or a reset of the group, it drops all
// recipients: their locks may have ended. The caller holds p.mu.
func (p *pusher) stand(d delivery.Demand) (delivery.Supply, error) {
	supply, err := p.engine.Stand(p.fetch, p.group, d)
	if err != nil || supply.Term != p.term || supply.StateEpoch != p.stateEpoch {
		p.dropAll()
	}
	p.term, p.stateEpoch, p.credit, p.served = supply.Term, supply.StateEpoch, d.Credit, false
	return supply, err
}

// serve gives a recipient its turn. If there is no record, it offers the turn for a hand-off, and
// returns true. The caller holds p.mu.
func (p *pusher) serve(next choice, available int) (waits bool) {
	r := next.recipient
	args, ok := p.argumentsFor(r)
	if !ok {
		return false
	}
	if available > 0 {
		args.MaxRecords = min(args.MaxRecords, p.turnSize(next, available))
		if d := p.acquire(r, args); d != nil {
			p.enqueue(r, d, false)
			return false
		}
		if r.removed || p.starved != nil {
			return false
		}
	}
	args.MaxRecords, args.Peers = min(r.credit(), p.offerSize(next)), next.peers
	p.memory.ReleaseUnused()
	p.offered = r
	p.fetch.Offer(args)
	return true
}

// asking returns the recipients that wait for an answer. The caller holds p.mu.
func (p *pusher) asking(now time.Time) (all []*recipient) {
	for _, r := range p.recipients {
		if r.ask > 0 && !now.Before(r.pausedUntil) {
			all = append(all, r)
		}
	}
	return all
}

// answer sends a recipient the records that it has asked for, or else an empty parcel. The caller holds
// p.mu.
func (p *pusher) answer(r *recipient) {
	if r.removed || p.starved != nil {
		return
	}
	args, ok := p.argumentsFor(r)
	if !ok {
		return
	}
	args.MaxRecords = min(r.ask, maxParcelRecords)
	if d := p.acquire(r, args); !r.removed && p.starved == nil {
		r.ask = 0
		p.enqueue(r, d, true)
	}
}

// argumentsFor returns the arguments of a recipient's acquisition. It returns false if it has dropped
// the recipient for lack of a right, or paused it for its quota. The caller holds p.mu.
func (p *pusher) argumentsFor(r *recipient) (_ delivery.AcquireArgs, ok bool) {
	maxBytes, wait, err := p.admit(r)
	if err != nil {
		p.drop(r)
	} else if wait > 0 {
		r.pausedUntil = time.Now().Add(wait)
	}
	if p.memory == nil {
		p.memory = p.service.Memory.Claim()
	}
	return delivery.AcquireArgs{
		Group: p.group, Member: r.member, MaxRecords: min(r.credit(), maxParcelRecords), RecordLimit: true,
		MaxBytes: min(maxBytes, maxParcelBytes), MinOne: true, Lock: lockTime, Memory: p.memory,
		StateEpoch: p.stateEpoch, Leased: true,
	}, err == nil && wait <= 0
}

func (p *pusher) admit(r *recipient) (maxBytes int, wait time.Duration, err error) {
	return p.service.Guard.AdmitPush(r.Caller, p.group, r.member, p.Topic)
}

// acquire returns nil if it gets no records. Then it may have dropped the recipient after an error, or
// begun to wait for memory. The caller holds p.mu.
func (p *pusher) acquire(r *recipient, args delivery.AcquireArgs) *delivery.Delivery {
	d, err := p.engine.Acquire(args)
	p.memory.ReleaseUnused()
	if err != nil {
		p.drop(r)
	}
	if d != nil || err != nil {
		p.memory.Leave()
		return d
	}
	if granted := p.memory.Queue(); granted != nil {
		stop := make(chan struct{})
		p.starved = stop
		go func() {
			select {
			case <-granted:
				p.Wake()
			case <-stop:
			}
		}()
	}
	return nil
}

// holdBackSuccessors pauses each recipient with Profile.Successor until all other holders, and all
// recipients that may become one, have renewed their leases or lost them. A holder with a lease must also
// have attached. It also pauses a recipient whose turn it is not. The caller holds p.mu.
func (p *pusher) holdBackSuccessors(now time.Time) {
	for _, r := range p.recipients {
		if r.Successor && r.credit() > 0 && (p.isAnothersTurn(r) || p.awaitsDisplaced(r)) {
			r.pausedUntil, r.succeeded, r.activeSince = now.Add(tickInterval/5), false, time.Time{}
			continue
		}
		if r.succeeded && r.credit() == 0 && p.isAnothersTurn(r) { // it was displaced, and may succeed again
			r.succeeded, r.activeSince = false, time.Time{}
		}
		if !r.Successor || r.succeeded || r.credit() == 0 && r.ask == 0 {
			continue
		}
		if r.activeSince.IsZero() {
			r.activeSince = now
		}
		waits := slices.ContainsFunc(p.recipients, func(other *recipient) bool {
			if other == r || other.credit() == 0 && other.pending == 0 {
				return false
			}
			ended, doubtful := p.service.leaseOf(other.member, r.activeSince)
			return ended || doubtful
		})
		p.engine.ReleaseHolders(func(group, member string) bool {
			ended, doubtful := p.service.leaseOf(member, r.activeSince)
			_, leased := processIn(member)
			unknown := leased && !ended && p.find(member) == nil // it may have been displaced
			waits = waits || (doubtful || unknown) && group == p.group && member != r.member
			return ended
		})
		if r.succeeded = !waits; waits {
			r.pausedUntil = now.Add(tickInterval / 5)
		}
	}
}

// awaitsDisplaced reports whether a recipient with another priority still holds records. A single active
// consumer with a higher priority takes over only when the earlier one has finished. The caller holds p.mu.
func (p *pusher) awaitsDisplaced(r *recipient) bool {
	return slices.ContainsFunc(p.recipients, func(other *recipient) bool {
		return other.Priority != r.Priority && (other.pending > 0 || p.engine.Holds(p.group, other.member))
	})
}

// isAnothersTurn reports whether, by the leader's metadata, another process has the single active consumer.
// The recipient's own node may not know that yet, if the controller has taken it for dead.
func (p *pusher) isAnothersTurn(r *recipient) bool {
	active := p.service.Image().Routing.Oldest(p.group)
	owner, _ := processIn(r.member)
	return active != nil && processOf(raft.NodeID(active.ID.Process.Node), active.ID.Process.Incarnation) != owner
}

// setTimer wakes the pusher at the end of the next pause. The caller holds p.mu.
func (p *pusher) setTimer(now time.Time) {
	var next time.Time
	for _, r := range p.recipients {
		if r.pausedUntil.After(now) && (next.IsZero() || r.pausedUntil.Before(next)) {
			next = r.pausedUntil
		}
	}
	if p.timer != nil {
		p.timer.Stop()
		p.timer = nil
	}
	if !next.IsZero() {
		p.timer = time.AfterFunc(time.Until(next), func() { p.Wake() })
	}
}
