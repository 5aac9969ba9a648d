package push

import (
	"balsa/internal/wire"
	"balsa/log"
	"balsa/server/access"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

const (
	creditService peer.Service[update, updated]  = peer.Credit
	pushService   peer.Service[parcel, receipt]  = peer.Push
	leaseService  peer.Service[renewal, renewed] = peer.Lease

	acceptService peer.Service[acceptance, accepted] = peer.Accept
)

// target is the state of one group on one partition.
type target struct {
	metadata.TopicPartition
	group string
}

// incarnation is a session from one attachment to the next.
type incarnation struct {
	member string
	epoch  uint64
}

// grant is the credit of a session, as a total since it has attached. So it stays right while records
// are on their way. A grant replaces those with lower numbers.
type grant struct {
	number uint64
	limit  int64
}

// update is a session's call of the leader.
type update struct {
	target
	incarnation
	grant  grant
	ask    int32       // records that are wanted now; a parcel answers, even if there are none
	attach *attachment // nil: the session is attached
}

type attachment struct {
	term log.Epoch // of the leader; a late call must not take records back in a later term
	Profile
	holding delivery.Holding
	closes  bool // the session ends
}

type updated struct {
	err   error
	lease uint64
	lost  []Lock
}

// acceptance is the update of an attached session, with the records that its consumer has finished.
type acceptance struct {
	update
	locks   []Lock
	patient bool // the answer may wait for a commit that is under way
}

type accepted struct {
	err       error
	committed int64 // how many acknowledgements of the session's epoch are
}

type parcel struct {
	incarnation
	asked       bool
	maxPriority uint8
	acquired    []share.Acquisition
	batches     []byte
}

// receipt answers a parcel.
type receipt struct {
	stale bool // the session has attached again, or has ended
	taken int64
	grant grant
	// The offsets that the consumer has not got. Each list ascends.
	refused, gaps, unreadable []int64
}

// renewal renews a lease, or begins one.
type renewal struct {
	process process
	lease   uint64 // as last renewed
	notices uint64 // how many of its dropped sessions the process knows
}

type renewed struct {
	lease   uint64
	notices uint64
	dropped []incarnation // the last ones
}

// Profile describes a consumer to the leader.
type Profile struct {
	Caller access.Caller
	Name   string // for people
	// Priority decides among the consumers that have credit: the highest gets the records.
	Priority int64
	// Successor makes the consumer wait for the records of an earlier consumer whose node may be dead, so
	// that it gets them first.
	Successor bool
}

var _ peer.Versioned = (*update)(nil)

// RequiredMetadata requires none, so that a leader that cannot reach the controller keeps its queues
// working.
func (*update) RequiredMetadata(uint64) uint64 { return 0 }

// Fields implements wire.Message.
func (u *update) Fields(f *wire.Fields) {
	f.Version(1)
	wire.ID(f, &u.Topic)
	wire.Int(f, &u.Partition)
	f.Str(&u.group)
	u.incarnation.fields(f)
	u.grant.fields(f)
	wire.Int(f, &u.ask)
	wire.Pointer(f, &u.attach, func(a *attachment) {
		wire.Int(f, &a.term)
		a.Caller.Fields(f)
		f.Str(&a.Name)
		wire.Int(f, &a.Priority)
		f.Bits(&a.Successor, &a.closes)
		lockFields(f, &a.holding.Held)
		lockFields(f, &a.holding.Seen)
	})
}

// Fields implements wire.Message.
func (u *updated) Fields(f *wire.Fields) {
	f.Version(1)
	peer.Error(f, &u.err)
	wire.Fixed64(f, &u.lease)
	lockFields(f, &u.lost)
}

// Fields implements wire.Message.
func (a *acceptance) Fields(f *wire.Fields) {
	a.update.Fields(f)
	lockFields(f, &a.locks)
	f.Bool(&a.patient)
}

// Fields implements wire.Message.
func (a *accepted) Fields(f *wire.Fields) {
	f.Version(1)
	peer.Error(f, &a.err)
	wire.Int(f, &a.committed)
}

// Fields implements wire.Message.
func (p *parcel) Fields(f *wire.Fields) {
	f.Version(1)
	p.incarnation.fields(f)
	f.Bool(&p.asked)
	wire.Byte(f, &p.maxPriority)
	wire.List(f, &p.acquired, 3, func(a *share.Acquisition) {
		wire.Int(f, &a.First)
		wire.Int(f, &a.Last)
		wire.Int(f, &a.DeliveryCount)
	})
	f.Rest(&p.batches)
}

// Fields implements wire.Message.
func (r *receipt) Fields(f *wire.Fields) {
	f.Version(1)
	f.Bool(&r.stale)
	wire.Int(f, &r.taken)
	r.grant.fields(f)
	for _, offsets := range []*[]int64{&r.refused, &r.gaps, &r.unreadable} {
		wire.List(f, offsets, 1, func(offset *int64) { wire.Int(f, offset) })
	}
}

// Fields implements wire.Message.
func (r *renewal) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Int(f, &r.process.node)
	wire.Fixed64(f, &r.process.run)
	wire.Fixed64(f, &r.lease)
	wire.Uint(f, &r.notices)
}

// Fields implements wire.Message.
func (r *renewed) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Fixed64(f, &r.lease)
	wire.Uint(f, &r.notices)
	wire.List(f, &r.dropped, 2, func(i *incarnation) { i.fields(f) })
}

func (i *incarnation) fields(f *wire.Fields) {
	f.Str(&i.member)
	wire.Uint(f, &i.epoch)
}

func (g *grant) fields(f *wire.Fields) {
	wire.Uint(f, &g.number)
	wire.Int(f, &g.limit)
}

func lockFields(f *wire.Fields, locks *[]Lock) {
	wire.List(f, locks, 2, func(l *Lock) {
		wire.Int(f, &l.Offset)
		wire.Int(f, &l.DeliveryCount)
	})
}
