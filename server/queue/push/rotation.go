package push

import "time"

// Recipients get their turns round-robin, and a turn is one record, as in RabbitMQ. But each turn costs
// an entry in the log and a call. So while a partition is busy, the recipients get the available records
// in rounds of equal blocks. A round begins when some recipient has got all its earlier records.

// busyRate is the number of records a second from which a partition is busy.
const busyRate = 256

// rotation decides whose turn it is, and how many records a turn has.
type rotation struct {
	turns uint64 // so far
	// A round gives each recipient a turn of block records. It has begun after the turn roundAfter.
	block      int
	roundAfter uint64

	second           time.Time // when the current second began
	current, earlier int       // the records of that second, and of the one before
}

// count notes records that were acquired at a time.
func (t *rotation) count(now time.Time, records int) {
	if age := now.Sub(t.second); age >= 2*time.Second {
		t.second, t.current, t.earlier = now, 0, 0
	} else if age >= time.Second {
		t.second, t.current, t.earlier = now, 0, t.current
	}
	t.current += records
}

func (t *rotation) busy() bool { return max(t.current, t.earlier) >= busyRate }

// choice is the result of choose.
type choice struct {
	*recipient       // whose turn it is; nil: nobody can take records now
	peers      int   // the other recipients with its priority and with credit
	credit     int64 // of all recipients
}

// choose chooses among the recipients with the highest priority that have credit.
func (t *rotation) choose(all []*recipient, now time.Time) (c choice) {
	var highest int64
	for _, r := range all {
		credit := r.credit()
		if credit == 0 || now.Before(r.pausedUntil) {
			continue
		}
		switch {
		case c.credit == 0 || r.Priority > highest:
			highest, c.recipient, c.peers = r.Priority, nil, 0
		case r.Priority == highest:
			c.peers++
		}
		c.credit += int64(credit)
		due := !t.busy() || t.block > 0 && r.turn <= t.roundAfter
		free := r.pending == 0 || due && r.pendingBytes < maxParcelBytes
		if free && r.Priority == highest && (c.recipient == nil || r.turn < c.turn) {
			c.recipient = r
		}
	}
	return c
}

// turnSize returns how many of the available records a recipient gets at most.
func (t *rotation) turnSize(c choice, available int) int {
	switch {
	case c.peers == 0:
		return maxParcelRecords
	case !t.busy():
		return 1
	case t.block == 0 || c.turn > t.roundAfter:
		t.block, t.roundAfter = (available+c.peers)/(c.peers+1), t.turns
	}
	return t.block
}

// offerSize is turnSize for the next batch. The hand-off divides that among the peers.
func (t *rotation) offerSize(c choice) int {
	if t.block = 0; c.peers > 0 && !t.busy() {
		return 1
	}
	return maxParcelRecords
}

// beginRound makes the turn that a recipient has just had the first one of a round.
func (t *rotation) beginRound(records int, r *recipient) { t.block, t.roundAfter = records, r.turn-1 }
