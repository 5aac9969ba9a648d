package amqp

import (
	"cmp"
	"slices"
	"time"

	"balsa/server/queue/push"
)

// delivery is a message that a channel has delivered. conn.mu guards its fields that change.
type delivery struct {
	tag      uint64
	from     *push.Session
	lock     push.Lock
	consumer *consumer // whose prefetch it uses; nil: none
	sent     time.Time
	reader   *reader // that has got it

	inTransaction bool // it is acknowledged, but not committed
	applied       bool // its queue's leader knows its settlement, or that has failed
	done          bool
}

// Held implements push.Ack.
func (d *delivery) Held() push.Lock { return d.lock }

// unacked has the deliveries of a channel that wait for an acknowledgement.
type unacked struct {
	lastTag uint64
	list    []*delivery // by tag; up to half of them may be done
	count   int         // of those that are not done
}

func (u *unacked) nextTag() uint64 {
	u.lastTag++
	return u.lastTag
}

func (u *unacked) add(d *delivery) {
	u.list = append(u.list, d)
	u.count++
}

// find returns the deliveries that an acknowledgement names. With multiple, tag 0 names all.
func (u *unacked) find(tag uint64, multiple bool) (found []*delivery, ok bool) {
	answered := func(d *delivery) bool { return d.done || d.inTransaction }
	named := u.list
	if tag != 0 || !multiple {
		byTag := func(d *delivery, tag uint64) int { return cmp.Compare(d.tag, tag) }
		i, ok := slices.BinarySearchFunc(u.list, tag, byTag)
		if !ok || answered(u.list[i]) {
			return nil, false
		}
		if named = u.list[:i+1]; !multiple {
			named = named[i:]
		}
	}
	return slices.DeleteFunc(slices.Clone(named), answered), true
}

func (u *unacked) remove(d *delivery) {
	d.done = true
	for u.count--; len(u.list) > 0 && u.list[0].done; {
		u.list[0], u.list = nil, u.list[1:]
	}
	if len(u.list) > 2*u.count {
		u.list = slices.DeleteFunc(u.list, func(d *delivery) bool { return d.done })
	}
}
