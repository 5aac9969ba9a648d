package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/registering"
	"balsa/server/metadata"
	"balsa/server/registry/subjects"
)

const (
	// logTimeout bounds one wait for the log: an election, and then a read or a commit.
	logTimeout = 10 * time.Second
	pollTime   = 30 * time.Second
	fetchBytes = 1 << 20
	failPause  = 500 * time.Millisecond
)

// replica is this node's copy of the state. It follows the registry's topic as a consumer does.
type replica struct {
	config *Config

	// inRound admits one round of catchUp. It guards confirmed, the number of the last that has succeeded.
	inRound   chan struct{}
	confirmed uint64
	rounds    atomic.Uint64

	// writing admits one change. It guards the two fields below.
	writing chan struct{}
	room    *bounds.Tally
	rivals  int64 // void, as of this node's last change

	mu     sync.RWMutex // guards the fields below
	state  *subjects.State
	read   cursor
	loaded bool  // the state has been current once
	leader int32 // the epoch that the last round has seen
	// void counts the entries of other nodes that have lost against another entry.
	void int64
	// awaited is the nonce of this node's change, and won says that it counts.
	awaited uint64
	won     bool
}

// cursor is a position in the log.
type cursor struct {
	next  int64
	epoch int32 // of the batch before next; -1: none
}

func newReplica(c *Config) *replica {
	r := &replica{
		config: c, inRound: make(chan struct{}, 1), writing: make(chan struct{}, 1),
		state: subjects.New(), read: cursor{epoch: -1},
	}
	r.room = c.Bounds.Tally(bounds.Schemas, func(add func(string, int64)) {
		r.mu.RLock()
		defer r.mu.RUnlock()
		r.state.Sizes(func(subject string, n int64) { add(r.userOf(subject), n) })
	})
	return r
}

func (r *replica) exists() bool { return hasLog(r.config.Image()) }

func hasLog(image *metadata.Image) bool {
	t := image.Topic(registering.Topic)
	return t != nil && t.Protected()
}

// follow keeps the state current until ctx ends, so that it answers ids during an outage.
func (r *replica) follow(ctx context.Context) {
	for ctx.Err() == nil {
		if image := r.config.Image(); !hasLog(image) {
			_, _ = r.config.WaitVersion(ctx, image.Version+1) // it fails only when ctx ends
			continue
		}
		var err error
		if r.isLoaded() {
			polling, cancel := context.WithTimeout(ctx, pollTime+logTimeout)
			_, err = r.fetch(polling, pollTime)
			cancel()
		} else {
			err = r.catchUp(ctx)
		}
		if err != nil {
			r.config.Logger.Debug("cannot read the log of the schema registry", "err", err)
			timers.Sleep(ctx, failPause)
		}
	}
}

func (r *replica) isLoaded() bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.loaded
}

// view calls read with a state that has every change that any node has answered before.
func view[T any](ctx context.Context, r *replica, read func(*subjects.State) (T, error)) (none T, err error) {
	if err := r.catchUp(ctx); err != nil {
		return none, err
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	if !r.loaded {
		return none, unavailable(errCut)
	}
	return read(r.state)
}

// peek is view for answers that never change. It asks the leader only if read fails.
func peek[T any](ctx context.Context, r *replica, read func(*subjects.State) (T, error)) (T, error) {
	r.mu.RLock()
	if r.loaded {
		if found, err := read(r.state); err == nil {
			r.mu.RUnlock()
			return found, nil
		}
	}
	r.mu.RUnlock()
	return view(ctx, r, read)
}

// catchUp returns when the state has all entries that were committed before. Concurrent calls share a round.
func (r *replica) catchUp(ctx context.Context) error {
	before := r.rounds.Load()
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	select {
	case r.inRound <- struct{}{}:
		defer func() { <-r.inRound }()
	case <-ctx.Done():
		return unavailable(ctx.Err())
	}
	if r.confirmed > before { // that round began after this call
		return nil
	}
	round := r.rounds.Add(1)
	if err := retry(ctx, func() error { return r.readToEnd(ctx) }); err != nil {
		return unavailable(err)
	}
	r.confirmed = round
	return nil
}

// errUnreadable means that the log has an entry that this release does not know. Skipping it could give
// an id twice.
var errUnreadable = errors.New("this node cannot read an entry, which a later release may have written")

// retry repeats an attempt until it succeeds, fails for good, or ctx ends. It returns the last error
// that names a cause.
func retry(ctx context.Context, attempt func() error) (cause error) {
	timers.FollowLeader(ctx, logTimeout, func() bool {
		err := attempt()
		code, refused := errors.AsType[*kerr.Error](err)
		again := err != nil && !errors.Is(err, errUnreadable) && (!refused || code.Retriable)
		if !again || cause == nil || ctx.Err() == nil {
			cause = err
		}
		return again
	})
	return cause
}

func unavailable(cause error) error {
	return subjects.Unavailable.With("The registry's topic %s is unavailable: %v. Try again.", registering.Topic, cause)
}

var errCut = errors.New("its log has become shorter, and this node reads it again")

func (r *replica) readToEnd(ctx context.Context) (err error) {
	if !r.exists() { // another node may have created it
		if err := r.config.Confirm(ctx); err != nil {
			return err
		}
	}
	var end int64
	var epoch int32
	if r.exists() {
		if end, epoch, err = r.end(ctx); err != nil {
			return err
		}
	}
	r.mu.RLock()
	// Under a new leader, only a fetch shows whether the log still has the entries that were read.
	done := r.leader == epoch && r.read.next >= end
	r.mu.RUnlock()
	for !done {
		next, err := r.fetch(ctx, 0)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		done = next >= end
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.read.next < end {
		return errCut
	}
	r.leader, r.loaded = epoch, true
	return nil
}

// end asks for the end of the log. For this topic the leader first confirms that it still leads.
func (r *replica) end(ctx context.Context) (end int64, epoch int32, err error) {
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Timestamp = -1
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{
		{Topic: registering.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}},
	}
	resp, err := req.RequestWith(ctx, r.config.Client)
	if err != nil {
		return 0, 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, 0, errNoPartition
	}
	answer := &resp.Topics[0].Partitions[0]
	return answer.Offset, answer.LeaderEpoch, kerr.ErrorForCode(answer.ErrorCode)
}

var errNoPartition = errors.New("the answer lacks the partition")

// fetch applies the next entries, and returns the offset after them. If a concurrent fetch was faster, it
// returns -1.
func (r *replica) fetch(ctx context.Context, wait time.Duration) (next int64, err error) {
	r.mu.RLock()
	from := r.read
	r.mu.RUnlock()
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.LastFetchedEpoch, p.PartitionMaxBytes = from.next, from.epoch, fetchBytes
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = timers.WaitMillis(wait), 1, fetchBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: registering.Topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := req.RequestWith(ctx, r.config.Client)
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, cmp.Or(kerr.ErrorForCode(resp.ErrorCode), errNoPartition)
	}
	answer := &resp.Topics[0].Partitions[0]

	r.mu.Lock()
	defer r.mu.Unlock()
	switch err = kerr.ErrorForCode(answer.ErrorCode); {
	case err != nil && !errors.Is(err, kerr.OffsetOutOfRange):
		return 0, err
	case r.read != from:
		return -1, nil
	case err != nil && from.next < answer.LogStartOffset:
		r.config.Logger.Error("the log of the schema registry lacks its first entries", "start", answer.LogStartOffset)
		r.read.next = answer.LogStartOffset
	case err != nil, answer.DivergingEpoch.Epoch >= 0:
		// A recovery has cut the log. A deposed leader answers so too, which only costs a new read.
		r.state, r.read, r.loaded = subjects.New(), cursor{epoch: -1}, false
	default:
		err = r.apply(answer.RecordBatches)
		return r.read.next, err
	}
	return r.read.next, nil
}

// apply applies whole batches. The caller holds mu.
func (r *replica) apply(batches []byte) error {
	for len(batches) >= batch.HeaderLen {
		h, err := batch.ParseHeader(batches)
		if err != nil || int(h.Length) > len(batches) {
			return err
		}
		b := batch.Batch(batches[:h.Length])
		if batches = batches[h.Length:]; !b.CheckCRC() {
			return fmt.Errorf("offset %d: %w", h.BaseOffset, kerr.CorruptMessage)
		}
		if !h.IsControl() && int64(h.BaseOffset) >= r.read.next {
			if err := r.applyBatch(b, int32(h.Epoch)); err != nil {
				return fmt.Errorf("%w: offset %d: %w", errUnreadable, h.BaseOffset, err)
			}
		}
		r.read = cursor{max(r.read.next, int64(h.NextOffset())), int32(h.Epoch)}
	}
	return nil
}

func (r *replica) applyBatch(b batch.Batch, epoch int32) error {
	values, err := b.Values()
	if err != nil {
		return err
	}
	for _, value := range values {
		var e subjects.Entry
		if err := wire.Decode(value, &e); err != nil {
			return err
		}
		switch counts := r.state.Apply(&e, epoch); {
		case e.Nonce == r.awaited:
			r.won = r.won || counts
		case !counts:
			r.void++
		}
	}
	return nil
}
