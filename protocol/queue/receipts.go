package queue

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
)

// ReceiveOptions are those of Receive. All fields may be zero.
type ReceiveOptions struct {
	Group      string        // default: the one with the queue's name
	Max        int           // messages; default 1
	Wait       time.Duration // for the first message
	Visibility time.Duration // how long the messages are hidden from others; default: as the queue was created
	KeyLimit   int           // how many messages of one key an ordered queue delivers together, in order; default 1
	// OverLimit makes a Pool return POLICY_VIOLATION to a call without Wait that gets no message because
	// 120,000 or more are in flight.
	OverLimit bool
}

// Receive returns up to Max messages as soon as there is one, or none when Wait is over. Whoever
// received a message has to acknowledge it, by its receipt and before its visibility timeout ends;
// else it is delivered again. The error is a *GroupError if the queue keeps no messages for the
// group.
//
// Each call is a member of the group for itself. A worker that receives all the time needs fewer
// requests with Join. Kafka's brokers take the messages back at once, so they need Join, too.
func (q *Queues) Receive(ctx context.Context, queue string, o ReceiveOptions) ([]Message, error) {
	group, limit := cmp.Or(o.Group, queue), max(o.Max, 1)
	member, err := q.Join(ctx, MemberConfig{Queue: queue, Group: group, Lock: o.Visibility, Subscriptions: true, KeyLimit: o.KeyLimit})
	if err != nil {
		return nil, err
	}
	if err := q.Reads(ctx, group, queue); err != nil {
		return nil, err
	}
	messages, err := member.Receive(ctx, limit, o.Wait)
	if err == nil {
		messages = member.urgentFirst(append(messages, member.Close(limit-len(messages))...))
	} else {
		member.Close(0)
	}
	member.endSessions()
	return messages, err
}

// Acknowledge makes messages done: they are never delivered again to their group. Like the functions
// below it returns an error for each receipt for which that failed: ErrNotHeld if the receipt is no
// longer valid.
func (q *Queues) Acknowledge(ctx context.Context, receipts ...Receipt) map[Receipt]error {
	return q.Settle(ctx, Accept, 0, receipts...)
}

// Extend begins the visibility timeout of messages anew. 0 means that of the queue.
func (q *Queues) Extend(ctx context.Context, visibility time.Duration, receipts ...Receipt) map[Receipt]error {
	return q.Settle(ctx, Renew, visibility, receipts...)
}

// Release makes messages available again after a delay. If this was the last delivery
// that the queue allows, they become dead letters. Their receipts are invalid afterwards.
func (q *Queues) Release(ctx context.Context, delay time.Duration, receipts ...Receipt) map[Receipt]error {
	return q.Settle(ctx, Release, delay, receipts...)
}

// Reject gives messages up: they become dead letters, if the queue keeps those.
func (q *Queues) Reject(ctx context.Context, receipts ...Receipt) map[Receipt]error {
	return q.Settle(ctx, Reject, 0, receipts...)
}

// Settle is the operation behind the functions above. For span see Member.Acknowledge. Concurrent
// calls share requests, if they do the same with messages of one member.
func (q *Queues) Settle(ctx context.Context, kind Kind, span time.Duration, receipts ...Receipt) map[Receipt]error {
	return q.ackAll(ctx, ackOp{kind: kind, span: span}, receipts)
}

// Failure says why a worker has failed on messages, and whether they are released or rejected.
type Failure struct {
	// Reason is the worker's error. Status.LastError and DeadLetter.LastError have its first 1,000
	// bytes. Brokers that do not know tagged.WorkerError ignore it.
	Reason string
	Reject bool          // give the messages up; otherwise they are released
	Delay  time.Duration // of released messages
}

func (f Failure) ackOp() ackOp {
	how := ackOp{Release, f.Delay, queueing.WorkerError(f.Reason)}
	if f.Reject {
		how.kind, how.span = Reject, 0
	}
	return how
}

// Fail is Release or Reject with the worker's error.
func (q *Queues) Fail(ctx context.Context, f Failure, receipts ...Receipt) map[Receipt]error {
	return q.ackAll(ctx, f.ackOp(), receipts)
}

func (q *Queues) ackAll(ctx context.Context, how ackOp, receipts []Receipt) map[Receipt]error {
	failed := map[Receipt]error{}
	for _, held := range byMember(receipts) {
		first, c := held[0], newAckCall(held)
		err := q.acks.do(ctx, ackKey{first.Topic, first.Group, first.Member, how}, c, q.ackTogether)
		for i, receipt := range held {
			if err != nil {
				failed[receipt] = err
			} else if c.errs[i] != nil {
				failed[receipt] = notHeldError(c.errs[i])
			}
		}
	}
	return failed
}

// ackKey is what calls of Settle must have in common to share a request.
type ackKey struct {
	topic, group, member string
	how                  ackOp
}

// ackCall is the part of a call of Settle that concerns one member.
type ackCall struct {
	receipts []Receipt
	errs     []error       // of each receipt, when the call has ended
	open     int           // receipts without a result
	done     chan struct{} // closed when all receipts have a result
}

func newAckCall(receipts []Receipt) *ackCall {
	return &ackCall{
		receipts: receipts, errs: make([]error, len(receipts)), open: len(receipts), done: make(chan struct{}),
	}
}

func (c *ackCall) ended() <-chan struct{} { return c.done }

// ackTogether carries out the calls of a round. Each ends with its own receipts: it does not wait
// for a leader that others need.
func (q *Queues) ackTogether(ctx context.Context, key ackKey, calls []*ackCall) {
	type place struct {
		call  *ackCall
		index int
	}
	waiting := make(map[Receipt][]place, len(calls[0].receipts)) // several calls may have the same receipt
	unique := make([]Receipt, 0, len(calls[0].receipts))         // in the callers' order, which is cheap to sort
	for _, c := range calls {
		for i, receipt := range c.receipts {
			places := waiting[receipt]
			if waiting[receipt] = append(places, place{c, i}); places == nil {
				unique = append(unique, receipt)
			}
		}
	}
	onResult := func(receipt Receipt, err error) {
		for _, at := range waiting[receipt] {
			at.call.errs[at.index] = err
			if at.call.open--; at.call.open == 0 {
				close(at.call.done)
			}
		}
	}
	member, err := q.Join(ctx, MemberConfig{Queue: key.topic, Group: key.group, ID: key.member})
	if err != nil {
		for receipt := range waiting {
			onResult(receipt, err)
		}
		return
	}
	member.mu.Lock()
	id := shortID(member.topics[key.topic])
	member.mu.Unlock()
	valid := unique[:0]
	for _, receipt := range unique {
		if receipt.TopicID != 0 && receipt.TopicID != id {
			onResult(receipt, ErrNotHeld) // the queue was deleted, and there is a new one with its name
			continue
		}
		valid = append(valid, receipt)
	}
	member.ackEach(ctx, key.how, valid, onResult)
}

// notHeldError replaces the broker's INVALID_RECORD_STATE by an error that speaks of the visibility
// timeout. Other errors stay.
func notHeldError(err error) error {
	if errors.Is(err, kafkaerr.ReceiptSpent) {
		err = &kafkaerr.Error{Err: ErrNotHeld, Text: "the message was released with this receipt"}
		return kafkaerr.ReceiptSpent.Mark(err)
	}
	if errors.Is(err, kerr.InvalidRecordState) {
		return ErrNotHeld
	}
	return err
}

// byMember groups receipts by topic, group and member.
func byMember(receipts []Receipt) [][]Receipt {
	order := func(a, b Receipt) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Member, b.Member))
	}
	sorted := slices.Clone(receipts)
	slices.SortStableFunc(sorted, order)
	var groups [][]Receipt
	for begin, end := 0, 1; end <= len(sorted); end++ {
		if end == len(sorted) || order(sorted[begin], sorted[end]) != 0 {
			groups, begin = append(groups, sorted[begin:end]), end
		}
	}
	return groups
}
