package share

import (
	"errors"
	"fmt"
	"slices"

	"balsa/protocol/rules/queueing"
)

var (
	// ErrInvalidRecordState stands for INVALID_RECORD_STATE: the member does not hold the records
	// that it acknowledges, or its lock has ended.
	ErrInvalidRecordState = errors.New("invalid record state")
	// ErrInvalidRequest stands for INVALID_REQUEST: the acknowledgement is malformed, or names
	// records that were never delivered.
	ErrInvalidRequest = errors.New("invalid acknowledgement")
)

// AckType is a member's decision about a record. The values up to Renew are those of Kafka's
// protocol.
type AckType uint8

// The types of acknowledgement.
const (
	Gap     AckType = iota // the offset has no record: discarded without a dead letter
	Accept                 // processed
	Release                // deliver it again, unless the delivery limit is reached
	Reject                 // never deliver it again
	Renew                  // still being processed: the lock starts again
	Return                 // the member never saw the record: the delivery does not count
)

// Ack acknowledges a range of offsets.
type Ack struct {
	First, Last Offset    // inclusive
	Types       []AckType // one for all offsets, or one for each
	// Delivery is the DeliveryCount of the Acquisition that is acknowledged; 0: any. It tells two
	// deliveries to the same member apart.
	Delivery int16
}

// AcknowledgeArgs are the arguments of Leader.Acknowledge.
type AcknowledgeArgs struct {
	Member  string
	Now     int64
	Policy  Policy
	LockMs  int64 // for renewed records; 0: Policy.LockMs
	DelayMs int64 // released records become available after this time
	Acks    []Ack // ascending, without overlap
	// KeepReceipt makes a release count as the end of the lock, so the record can still be accepted.
	KeepReceipt bool
}

// Acknowledge applies a member's acknowledgements: all of them, or none and an error that wraps
// ErrInvalidRequest or ErrInvalidRecordState.
//
// Offsets below Start are decided or deleted. As in Kafka, an acknowledgement for them succeeds and
// changes nothing, with two exceptions. They cannot be renewed, because the member must not believe
// that it still holds a record that another member has accepted. And a detached member can neither
// release nor reject them, because it would report a message as returned that never comes again.
// Unlike in Kafka, a record that was given up lately can be neither accepted nor released: the
// member must learn that its work came too late.
//
// An acknowledgement with a Delivery is refused once the record has been released or delivered again.
// Until then it can accept a record whose lock has ended, because no other member has seen it since.
// In an ordered group it cannot, so that the member learns that it has lost the key, as in SQS. It
// also cannot accept a record that a reset has brought back: its count may be from before the reset.
// Accepting a record twice succeeds and changes nothing.
func (l *Leader) Acknowledge(args AcknowledgeArgs) (Change, error) {
	d := decision{Leader: l}
	for i, ack := range args.Acks {
		if err := ack.validate(args.Policy); err != nil {
			return Change{}, err
		}
		if i > 0 && ack.First <= args.Acks[i-1].Last {
			return Change{}, fmt.Errorf("%w: offset %d follows offset %d", ErrInvalidRequest, ack.First, args.Acks[i-1].Last)
		}
		if err := d.holds(args, ack); err != nil {
			return Change{}, err
		}
	}
	for _, ack := range args.Acks {
		if len(ack.Types) == 1 {
			d.acknowledge(args, ack.First, ack.Last, ack.Types[0])
			continue
		}
		for i := 0; i < len(ack.Types); {
			begin := i
			for i < len(ack.Types) && ack.Types[i] == ack.Types[begin] {
				i++
			}
			d.acknowledge(args, ack.First+Offset(begin), ack.First+Offset(i)-1, ack.Types[begin])
		}
	}
	return d.done(), nil
}

// Returned returns the states of the acquired records that acks would Return.
func (l *Leader) Returned(acks []Ack) (runs []Run) {
	d := decision{Leader: l}
	for _, ack := range acks {
		if !slices.Contains(ack.Types, Return) || ack.validate(Policy{Renew: true}) != nil {
			continue
		}
		for _, r := range d.pieces(ack.First, ack.Last) {
			for o := r.First; o <= r.Last && r.State == Acquired; o++ {
				if ack.typeOf(o) == Return {
					runs = append(runs, r.withRange(o, o))
				}
			}
		}
	}
	return runs
}

func (ack Ack) validate(policy Policy) error {
	if ack.First < 0 || ack.Last < ack.First {
		return fmt.Errorf("%w: offsets %d to %d", ErrInvalidRequest, ack.First, ack.Last)
	}
	if n := len(ack.Types); n != 1 && int64(n) != int64(ack.Last-ack.First)+1 {
		return fmt.Errorf("%w: %d types for offsets %d to %d", ErrInvalidRequest, n, ack.First, ack.Last)
	}
	for _, t := range ack.Types {
		if t > Return {
			return fmt.Errorf("%w: unknown type %d", ErrInvalidRequest, t)
		}
		if t == Renew && !policy.Renew {
			return fmt.Errorf("%w: share.renew.acknowledge.enable is false", ErrInvalidRecordState)
		}
	}
	return nil
}

// typeOf returns the type for one of the offsets.
func (ack Ack) typeOf(o Offset) AckType {
	if len(ack.Types) == 1 {
		return ack.Types[0]
	}
	return ack.Types[o-ack.First]
}

// holds checks that the member holds all records that it acknowledges.
func (d *decision) holds(args AcknowledgeArgs, ack Ack) error {
	for o := ack.First; o <= ack.Last && o < d.p.start; o++ {
		t := ack.typeOf(o)
		if t == Renew || Detached(args.Member) && (t == Release || t == Reject) {
			return fmt.Errorf("%w: offset %d is already decided", ErrInvalidRecordState, o)
		}
		if len(ack.Types) == 1 {
			break
		}
	}
	if o, found := d.p.past.refuses(ack, d.p.start); found {
		return fmt.Errorf("%w: offset %d was given up before", ErrInvalidRecordState, o)
	}
	if ack.Last < d.p.start {
		return nil
	}
	if ack.Last >= d.p.end && ack.Delivery != 0 { // a receipt from before a reset is not malformed
		return fmt.Errorf("%w: the member does not hold offset %d", ErrInvalidRecordState, ack.Last)
	}
	if ack.Last >= d.p.end {
		return fmt.Errorf("%w: offset %d was never delivered", ErrInvalidRequest, ack.Last)
	}
	for r := range d.p.Runs(max(ack.First, d.p.start)) {
		if r.First > ack.Last {
			break
		}
		if ack.Delivery != 0 && ack.Delivery == r.DeliveryCount && r.isSpent() {
			return fmt.Errorf("%w: offset %d %w", ErrInvalidRecordState, max(r.First, ack.First), queueing.ErrSpent)
		}
		if !args.permits(ack, r, max(r.First, ack.First) < d.p.past.repeatedBelow) {
			return fmt.Errorf("%w: the member does not hold offset %d", ErrInvalidRecordState, max(r.First, ack.First))
		}
	}
	return nil
}

// permits reports whether the member may acknowledge records that are in the state of r.
// repeated says that they may have been delivered before a reset.
func (args AcknowledgeArgs) permits(ack Ack, r Run, repeated bool) bool {
	holds := r.State == Acquired && r.Member == args.Member
	if ack.Delivery == 0 {
		return holds && r.Until > args.Now
	}
	accepts := len(ack.Types) == 1 && ack.Types[0] == Accept
	switch {
	case r.State == Acknowledged:
		return accepts
	case !r.undecided() || r.DeliveryCount != ack.Delivery:
		return false
	case holds && r.Until > args.Now:
		return true
	}
	return accepts && !args.Policy.Ordered && (holds || r.State == Available && !repeated)
}

func (d *decision) acknowledge(args AcknowledgeArgs, first, last Offset, t AckType) {
	for _, r := range d.pieces(first, last) {
		if r.State == Acknowledged {
			continue // it is accepted again
		}
		switch t {
		case Gap:
			r.State = Archived
		case Accept:
			r.State = Acknowledged
		case Release:
			var until int64
			if args.DelayMs > 0 {
				until = args.Now + args.DelayMs
			}
			r = r.released(args.Policy, until)
			if !args.KeepReceipt {
				r.marks |= spent
			}
		case Return:
			r.State, r.DeliveryCount, r.Until = Available, r.DeliveryCount-1, 0
			if r.exhausted(args.Policy) { // the limit was lowered meanwhile
				r = r.givenUp(args.Policy, DeliveryLimit)
			}
		case Reject:
			r = r.givenUp(args.Policy, Rejected)
		case Renew:
			r.Until = args.Now + orDefault(args.LockMs, args.Policy.LockMs)
		}
		d.setReleased(r.normalized(), args.Policy)
	}
}
