package partition

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/human"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/metadata"
)

// shortTTL is the time to live, in ms, below which each produce sets the timer of expiry. The
// periodic work on queues is in time for a longer one.
const shortTTL = 5000

// queueRules returns the rules that the topic sets for all its share groups.
func (p *Partition) queueRules(image *metadata.Image) queueing.Rules {
	c := p.config.Load()
	if !c.CleanupAck {
		return queueing.Rules{}
	}
	rules := queueing.Rules{
		Enabled: true, TTL: -1, MaxMessages: c.MaxWaiting, MaxBytes: c.MaxWaitingBytes,
		Overflow: c.Overflow, MaxPriority: c.MaxPriority,
	}
	if c.Overflow == "" { // a caller of SetConfig has left the limits unset
		rules.MaxMessages, rules.MaxBytes = -1, -1
	}
	if c.CleanupDelete {
		rules.TTL = milliseconds(c.RetentionMs).Milliseconds()
	}
	return rules
}

// fullError refuses a batch that the queue has no room for.
type fullError struct {
	cause   error
	batch   batch.Batch
	letters []queueing.Refusal // the records that get dead letters
}

func (e *fullError) Error() string { return e.cause.Error() }
func (e *fullError) Unwrap() error { return e.cause }

func newFullError(a *Append, refused []queueing.Refusal, overflow string, sender queueing.OnFull) *fullError {
	full := &fullError{batch: a.batch}
	if sender == queueing.RefuseBatch { // librdkafka would report named records as INVALID_RECORD
		full.cause = fmt.Errorf("%w: queue is full, so a batch of %s is refused",
			kerr.PolicyViolation, human.Plural(int64(a.header.Count), "message"))
		groups := refused[0].Groups
		refused = make([]queueing.Refusal, a.header.LastOffsetDelta+1)
		for i := range refused {
			refused[i] = queueing.Refusal{Index: int32(i), Groups: groups}
		}
	} else {
		records := &RecordErrors{Cause: kerr.PolicyViolation, total: len(refused), count: a.header.Count}
		for _, r := range refused {
			records.Records = append(records.Records, RecordError{r.Index, "queue is full"})
		}
		full.cause = records
	}
	full.cause = kafkaerr.QueueFull.Mark(full.cause)
	if overflow == queueing.RejectPublishDLX {
		full.letters = refused
	}
	return full
}

// admitToQueue refuses a batch if the queue is full. It follows admitBatch, so the retry of a stored
// batch is never refused. The caller holds p.mu, and proposes the batch next.
func (p *Partition) admitToQueue(a *Append, opts produceOptions) error {
	rules := p.queueRules(p.image())
	a.hasTTL = opts.policyTTL || opts.inspector != nil && opts.inspector.hasTTL
	a.enforces = rules.Enabled && (a.hasTTL || rules.Limited() || 0 <= rules.TTL && rules.TTL < shortTTL)
	if !a.enforces {
		return nil
	}
	most := maxRecordErrors
	if opts.fromBroker {
		most = 0
	}
	if opts.onFull == queueing.LeaveRefused {
		rules.Overflow = queueing.RejectPublish
	}
	refused, err := p.delivery.Admit(a.batch, p.next, rules, most)
	if len(refused) > 0 {
		err = newFullError(a, refused, rules.Overflow, opts.onFull)
	}
	if err != nil {
		m, id := p.machine, a.header.ProducerID
		m.mu.Lock()
		defer m.mu.Unlock()
		m.setInFlight(id, slices.DeleteFunc(m.inFlight[id], func(other *Append) bool { return other == a }))
	}
	return err
}

// refuseFull returns the error for a refused batch, and writes its dead letters if queue.overflow
// asks for that. A deposed leader must not refuse it: its successor may have stored the batch.
func (p *Partition) refuseFull(g *raft.Group, l raft.Leadership, full *fullError) error {
	if err := p.confirmRefusal(g, l, nil); err != nil {
		return err
	}
	p.warn("a full queue refuses messages: add workers, or raise queue.max.messages or queue.max.bytes")
	if len(full.letters) == 0 {
		return full
	}
	ctx, cancel := context.WithTimeout(p.life, readyTimeout)
	defer cancel()
	if err := p.delivery.DeadLetterRefused(ctx, full.batch, full.letters); err != nil {
		p.warn("cannot write dead letters for the messages that a full queue has refused", "err", err)
	}
	return full
}

// enforceRules applies the queue's rules to a batch that is committed.
func (a *Append) enforceRules() {
	var ttlEnd log.Offset
	if a.hasTTL {
		ttlEnd = a.base + log.Offset(a.header.LastOffsetDelta) + 1
	}
	a.partition.delivery.Enforce(ttlEnd)
}
