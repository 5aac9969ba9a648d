package lanes

import "balsa/server/queue/share"

// An index with keys watches the records in flight: limits, order and fairness all depend on how many
// a key has.

// watched is a record in flight, or a delayed one that holds the lane of an ordered key.
type watched struct {
	offset   share.Offset
	key      uint64
	inFlight bool
	// charged is share.Charge.At of its delivery; 0: it was not charged, or unknownCharge.
	charged int64
	turn    int64 // of its lane before the delivery
}

// unknownCharge stands for the charge of a delivery that was made before the index.
const unknownCharge = -1

// Handed tells the index of records that the caller has acquired without it. That is allowed only
// while it is Idle, and not with limits or an order.
func (x *Index) Handed(acquired []share.Acquisition) {
	if !x.rules.Fair {
		return
	}
	x.advance()
	for _, a := range acquired {
		x.unknown.add(share.Range{First: a.First, Last: a.Last})
	}
}

// delivered counts records of a lane that were just acquired, and charges them to the rate of its
// key.
func (s *selector) delivered(l *lane, r share.Range) {
	if !s.rules.Keyed() {
		return
	}
	w := watched{key: l.key, turn: l.turn}
	if rate := s.limits.of(l.key).Rate; rate.Count > 0 {
		s.decision.Charge(l.key, int(length(r)), rate.Per.Milliseconds())
		w.charged = share.ChargeTime(rate.Per.Milliseconds(), s.now)
	}
	for w.offset = r.First; w.offset <= r.Last; w.offset++ {
		s.addInFlight(w)
	}
}

func (x *Index) addInFlight(w watched) {
	w.inFlight = true
	if old, _ := x.watched.ReplaceOrInsert(w); !old.inFlight {
		x.inFlight[w.key]++
	}
}

// Refund takes back the charges and the turns of deliveries that no worker has seen. runs are their
// states from before the Leader returned them. Call it before Follow, and propose the result together
// with that decision.
func (x *Index) Refund(runs []share.Run, now int64) share.Change {
	if x.watched == nil {
		return share.Change{}
	}
	var refunds []share.Refund
	for _, r := range runs {
		for _, w := range x.watchedIn(r) {
			switch {
			case w.charged == unknownCharge && r.FirstSecond != 0:
				refunds = append(refunds, share.Refund{Key: w.key, At: int64(r.FirstSecond) * 1000, OrLater: true})
			case w.charged > 0:
				refunds = append(refunds, share.Refund{Key: w.key, At: w.charged})
			}
			x.refundTurn(w)
		}
	}
	return x.leader.Refund(refunds, now)
}

// refundTurn puts a key back to the position in the heap that it had before a delivery.
func (x *Index) refundTurn(w watched) {
	x.turns.forget(w.key)
	for i := range x.levels {
		if l := x.levels[i].lanes[w.key]; l != nil {
			l.turn = min(l.turn, w.turn)
		}
	}
}

// Follow tells the index of a decision, after the Leader has made it.
func (x *Index) Follow(c share.Change, now int64) {
	for _, r := range c.Runs {
		if r.State == share.Acquired {
			continue
		}
		if r.State == share.Available && r.Until == 0 {
			x.returned.add(share.Range{First: r.First, Last: r.Last})
		}
		x.unwatch(r, now)
	}
	if c.Start > 0 {
		x.unwatch(share.Run{Last: c.Start - 1, State: share.Archived}, now)
	}
}

// watchedIn returns the watched records of a run. The result is valid until the next call.
func (x *Index) watchedIn(r share.Run) []watched {
	if x.found = x.found[:0]; cap(x.found) > smallMap {
		x.found = nil
	}
	x.watched.AscendRange(watched{offset: r.First}, watched{offset: r.Last + 1}, func(w watched) bool {
		x.found = append(x.found, w)
		return true
	})
	return x.found
}

// unwatch refreshes the lanes that wait for the records of a run, which is not Acquired.
func (x *Index) unwatch(r share.Run, now int64) {
	if x.watched == nil {
		return
	}
	if x.rules.holdsKeys() && (r.State == share.Archived || r.State == share.Archiving) {
		if x.gone == nil {
			x.gone = &share.Range{First: r.First, Last: r.Last}
		}
		x.gone.First, x.gone.Last = min(x.gone.First, r.First), max(x.gone.Last, r.Last)
	}
	found := x.watchedIn(r)
	for _, w := range found {
		if x.watched.Delete(w); !w.inFlight {
			continue
		}
		if x.inFlight[w.key]--; x.inFlight[w.key] == 0 {
			delete(x.inFlight, w.key)
		}
		// No later record of the key may go before this one is back in its lane. From next on, Feed
		// puts it there.
		if r.State == share.Available && x.keepsOrder(w.key) && w.offset < x.next {
			x.add(x.levelOf(0), w.key, share.Range{First: w.offset, Last: w.offset}, now)
		}
	}
	for i, w := range found {
		if i == 0 || w.key != found[i-1].key {
			x.refreshKey(w.key, now)
		}
	}
}

// load returns the records in flight that put a key behind others in a fair group. As in Amazon SQS,
// each record without a key is a tenant of its own, so it has none.
func (x *Index) load(key uint64) int32 {
	if key == 0 || !x.rules.Fair {
		return 0
	}
	return x.inFlight[key]
}
