package queue

import (
	"cmp"
	"math"
	"slices"
)

// checkReceipts looks for attempts to settle a delivery when the message had been delivered again. They
// must fail.
func (c *Checker) checkReceipts(p Place, h *history) {
	for i, d := range h.deliveries {
		for _, later := range h.deliveries[i+1:] {
			if d.gaveUp < later.received || d.gaveUp >= c.holds(h, later) {
				continue
			}
			c.report.Late++
			if d.succeeded != 0 && d.succeeded < c.holds(h, later) {
				c.violate(Usurped, h, p, "by worker %d, with the receipt of delivery %d, when worker %d had it", d.worker, d.count, later.worker)
				return
			}
		}
	}
}

// call identifies an answer to a worker. It can have several messages.
type call struct {
	worker int
	sent   int64
}

func (d *delivery) call() call { return call{d.worker, d.sent} }

// checkOrder checks the messages of each ordered producer: they are delivered in order, and to one
// worker at a time.
func (c *Checker) checkOrder() {
	byProducer := map[int32][]*history{}
	for _, h := range c.histories {
		if c.Ordered[h.message.Producer] && len(h.deliveries) > 0 {
			byProducer[h.message.Producer] = append(byProducer[h.message.Producer], h)
		}
	}
	for _, all := range byProducer {
		slices.SortFunc(all, func(a, b *history) int { return cmp.Compare(a.message.Seq, b.message.Seq) })
		c.checkSequence(all)
		c.checkHolders(all)
	}
}

// checkSequence checks each delivery of a message: the earlier messages are done, or the same answer has
// them.
func (c *Checker) checkSequence(all []*history) {
	latest := make([]int64, len(all)) // when one of the messages up to here was still open
	for i, h := range all {
		latest[i] = h.openAt()
		if i == 0 {
			continue
		}
		for _, d := range h.deliveries {
			for j := i - 1; j >= 0 && latest[j] > d.received; j-- {
				before := all[j]
				together := slices.ContainsFunc(before.deliveries, func(o *delivery) bool { return o.call() == d.call() })
				if !together && before.openAt() > d.received {
					c.violate(Disordered, h, h.message.Place(), "delivery %d came before an earlier message was done:%v", d.count, before)
					return
				}
			}
		}
		latest[i] = max(latest[i], latest[i-1])
	}
}

// openAt returns the last time at which a message was certainly not done: nobody had tried to accept it,
// or it was delivered again after that.
func (h *history) openAt() int64 {
	at := int64(math.MaxInt64)
	if len(h.dead) > 0 {
		at = 0
	}
	for _, d := range h.deliveries {
		if d.attempt == Accept {
			at = min(at, d.gaveUp)
		}
	}
	for _, d := range h.deliveries {
		at = max(at, d.sent)
	}
	return at
}

// checkHolders checks that nobody gets messages while another answer has some that are still locked.
func (c *Checker) checkHolders(all []*history) {
	type lock struct {
		*delivery
		of    *history
		until int64
	}
	var locks []lock
	for _, h := range all {
		for _, d := range h.deliveries {
			locks = append(locks, lock{d, h, c.holds(h, d)})
		}
	}
	slices.SortFunc(locks, func(a, b lock) int { return cmp.Compare(a.received, b.received) })
	var longest, other lock // of two answers
	for _, l := range locks {
		holder := longest
		if longest.delivery != nil && longest.call() == l.call() {
			holder = other
		}
		// A paused worker may read an answer whose lock has ended, and was given before the holder's.
		if l.received < holder.until && (l.received < l.until || l.sent >= holder.received) {
			c.violate(Shared, l.of, l.of.message.Place(), "worker %d got it when worker %d had an earlier message:%v", l.worker, holder.worker, holder.of)
			return
		}
		switch {
		case longest.delivery == nil || longest.call() == l.call():
			if l.until > longest.until {
				longest = l
			}
		case l.until > longest.until:
			longest, other = l, longest
		case l.until > other.until:
			other = l
		}
	}
}
