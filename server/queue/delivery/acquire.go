package delivery

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/server/queue/share"
)

// AcquireArgs are the arguments of Engine.Acquire.
type AcquireArgs struct {
	Group, Member string
	MaxRecords    int
	BatchSize     int           // the largest number of records in a share.Acquisition; 0: no limit
	RecordLimit   bool          // never exceed MaxRecords; if false, the batch that reaches it is acquired whole (KIP-1206)
	KeyRecords    int           // the largest number of records of one key in an ordered group; 0: one
	MaxBytes      int           // of record batches
	MinOne        bool          // acquire the first batch even if it is larger than MaxBytes (KIP-74)
	Others        bool          // the response has records of other partitions, too
	MinBytes      int           // acquire nothing if fewer bytes are available
	Lock          time.Duration // 0: the group's share.record.lock.duration.ms
	Memory        *Claim        // the memory for the records; nil: no limit
	StateEpoch    int64         // acquire nothing unless Records.StateEpoch would be this; 0: any
	OverLimit     bool          // fail if records wait because overLimitFrom or more are in flight
	// Abandons says that the member may have dropped its records of an earlier leader: see inherited.go.
	Abandons bool
	// Peers are the other consumers of a standing fetch. A hand-off leaves each its part of the batch.
	Peers int
	// Leased lets the lock end at the next whole second, so that more records share a run of the state.
	Leased bool
}

// Records are acquired records. The field Records has their batches, which may have other records,
// too. Only those in Acquired belong to the member.
type Records struct {
	Records  []byte
	Acquired []share.Acquisition
	// StateEpoch changes when the group's offsets are reset. Delivery counts then begin anew.
	StateEpoch int64
	// MaxPriority is the highest numeric priority of the group; 0: it has none.
	MaxPriority uint8
}

// Delivery has records that were acquired for a member. The decision may not be committed yet.
type Delivery struct {
	Decision

	records Records
	count   int                    // of records
	size    int                    // of their batches, in bytes
	read    func() ([]byte, error) // reads the batches after the commit; nil: records has them
	alone   bool
}

// Taken returns the number of acquired records, and the bytes of their batches. It does not wait.
func (d *Delivery) Taken() (records, bytes int) { return d.count, d.size }

// Acquired returns the records of the decision, whether it is committed or not.
func (d *Delivery) Acquired() []share.Acquisition { return d.records.Acquired }

// Alone says that the response must have no other records. These are urgent, or have failed
// often: if they crash the worker, that must not count as a failed delivery of other records.
func (d *Delivery) Alone() bool { return d.alone }

// Wait returns the records when the decision is committed. So a later leader knows of every
// delivery that a client has seen. If the records were deleted meanwhile, the result is empty.
// Errors are those of Decision.Wait.
func (d *Delivery) Wait(ctx context.Context) (Records, error) {
	if err := d.Decision.Wait(ctx); err != nil {
		return Records{}, err
	}
	if d.read != nil {
		var err error
		switch d.records.Records, err = d.read(); {
		case errors.Is(err, kerr.OffsetOutOfRange):
			return Records{}, nil
		case err != nil:
			return Records{}, err
		}
	}
	return d.records, nil
}

// Acquire acquires available records for a member. They stay locked until the member acknowledges
// them or the lock ends. Acquire returns nil if no records are available, if there is no memory for
// them, or if the disk is too full to write down deliveries. It reads the log, but does not wait
// for fsyncs or other nodes. It leaves records that are costly to filter, or too many to index, to
// the background, which wakes a fetch later.
//
// Errors: NOT_LEADER_OR_FOLLOWER, GROUP_ID_NOT_FOUND if the group has no state on this partition,
// KAFKA_STORAGE_ERROR, FENCED_STATE_EPOCH for args.StateEpoch, POLICY_VIOLATION for args.OverLimit.
func (e *Engine) Acquire(args AcquireArgs) (*Delivery, error) {
	e.mu.Lock()
	e.noteFetch(args.Group)
	e.activity.noteRequest(args.Member)
	s, err := e.update(args.Group)
	if err != nil || !e.Log.HasSpace() {
		e.mu.Unlock()
		return nil, err
	}
	if s.config.Reserved && !args.Leased {
		e.wakeNextFetch(s) // this fetch may have been woken in place of the consumer's
		e.mu.Unlock()
		return nil, nil
	}
	if args.Abandons {
		e.releaseAbandoned(s, args.Member)
	}
	a := acquisition{
		engine: e, args: args, term: e.term, end: e.Log.ReadableEnd(s.config.ReadCommitted),
		feeder: indexFeeder{nextBytes: firstReadBytes},
		pieces: pieces{bytesLeft: args.MaxBytes, anySize: args.MinOne},
	}
	e.mu.Unlock()
	s.acquiring.Lock()
	defer s.acquiring.Unlock()
	err = a.run()
	if len(a.out.records.Acquired) > 0 {
		out := a.out     // a copy, so that the pieces are freed
		return &out, nil // even if a later piece could not be read
	}
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return nil, nil // the log start has just moved; the next call reads after it
	}
	if errors.Is(err, ErrLoading) {
		return nil, nil // their arrival wakes the fetches
	}
	return nil, err
}

// available estimates the records before end that a group can acquire. The caller holds Engine.mu.
func (s *sharePartition) available(end log.Offset, now int64) int {
	return int(s.index.Open(now)) + int(max(end-s.index.Fed(), 0))
}

// fetchLimit returns how many of the available records one fetch may acquire; 0 means all. While
// several fetches of the group wait, the records are divided among them. The caller holds e.mu.
func (e *Engine) fetchLimit(s *sharePartition, available, peers int) int {
	n := e.waiting.count(s.group) + peers
	if n <= 1 {
		return 0
	}
	return max(1, available/n)
}

// limitRecords applies a fetchLimit.
func limitRecords(args *share.AcquireArgs, limit int) {
	if limit > 0 && limit < args.MaxRecords {
		args.MaxRecords, args.RecordLimit = limit, true
	}
}

func countRecords(acquired []share.Acquisition) (n int) {
	for _, a := range acquired {
		n += int(a.Last-a.First) + 1
	}
	return n
}

// acquireArgs returns the arguments for s.leader, without batches. The caller holds e.mu.
func (e *Engine) acquireArgs(s *sharePartition, a *AcquireArgs) share.AcquireArgs {
	now, lock := e.Now().UnixMilli(), clampLock(a.Lock)
	if a.Leased {
		lock += 999 - (now+lock+999)%1000
	}
	return share.AcquireArgs{
		Member: a.Member, Now: now, Policy: s.policy, LockMs: lock,
		MaxRecords: a.MaxRecords, BatchSize: a.BatchSize, RecordLimit: a.RecordLimit, KeyRecords: a.KeyRecords, Others: a.Others,
	}
}
