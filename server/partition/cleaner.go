package partition

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
)

// cleaner compacts the logs of a node's replicas (Kafka's log cleaner). Each partition's leader
// decides how far its replicas compact their logs. For the partitions that this node leads, the
// cleaner also makes these decisions.
type cleaner struct {
	m      *Manager
	config atomic.Pointer[metadata.CleanerConfig]
	// wake ends the pause of work, decideNow that of decide, and reclaimDue that of reclaimAll.
	wake, decideNow, reclaimDue chan struct{}
	threads                     *semaphore
	pace                        *timers.Pacer

	failures, bytesRead atomic.Int64 // since the start; tests read them
}

func newCleaner(m *Manager) *cleaner {
	config := m.Resolver.CleanerConfig(metadata.NewImage())
	c := &cleaner{
		m: m, wake: make(chan struct{}, 1), decideNow: make(chan struct{}, 1), reclaimDue: make(chan struct{}, 1),
		threads: newSemaphore(config.Threads), pace: timers.NewPacer(config.BytesPerSecond),
	}
	c.config.Store(&config)
	return c
}

// configure applies a changed configuration. It changes the number and the rate of running
// compactions, too, but not their memory.
func (c *cleaner) configure(config metadata.CleanerConfig) {
	if config == *c.config.Load() {
		return
	}
	c.config.Store(&config)
	c.threads.resize(config.Threads)
	c.pace.SetRate(config.BytesPerSecond)
	notify(c.wake)
	notify(c.decideNow)
}

// RunCleaner decides about compactions and runs them until ctx ends. It also frees the finished
// records of queues.
func (m *Manager) RunCleaner(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { m.cleaner.decide(ctx) })
	wg.Go(func() { m.cleaner.work(ctx) })
	wg.Go(func() { m.cleaner.reclaimAll(ctx) })
	wg.Wait()
}

// decide regularly decides about compaction for each partition that this node leads.
func (c *cleaner) decide(ctx context.Context) {
	for c.pause(ctx, c.decideNow) {
		for _, r := range c.m.partitions() {
			if err := r.partition.decideCompaction(ctx, c.m.Now(), c.m.cleanedBy); err != nil && ctx.Err() == nil {
				c.logFailure(r, err)
			}
		}
	}
}

// work compacts the logs that are due, several at a time. The log with the most bytes to compact
// comes first.
func (c *cleaner) work(ctx context.Context) {
	for {
		var wg sync.WaitGroup
		var done atomic.Bool
		for _, r := range c.due() {
			c.threads.acquire()
			wg.Go(func() {
				defer c.threads.release()
				if c.compact(ctx, r) {
					done.Store(true)
				}
			})
		}
		wg.Wait()
		if done.Load() && ctx.Err() == nil {
			continue
		}
		if !c.pause(ctx, c.wake) {
			return
		}
	}
}

// minBackoff avoids a busy loop if log.cleaner.backoff.ms is 0, which Kafka allows.
const minBackoff = 10 * time.Millisecond

// pause waits for the backoff to pass or for a signal on wake. It returns false if ctx ends.
func (c *cleaner) pause(ctx context.Context, wake <-chan struct{}) bool {
	timer := time.NewTimer(max(c.config.Load().Backoff, minBackoff))
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-wake:
	case <-timer.C:
	}
	return ctx.Err() == nil
}

// decisionApplied wakes work, because a decision about compaction was applied.
func (c *cleaner) decisionApplied() { notify(c.wake) }

// notify sends a signal, unless one is waiting already.
func notify(signal chan<- struct{}) {
	select {
	case signal <- struct{}{}:
	default:
	}
}

// buffer returns the memory in bytes for one compaction.
func (c *cleaner) buffer() int64 {
	config := c.config.Load()
	return max(config.Buffer/int64(max(config.Threads, 1)), metadata.MinCleanerBuffer)
}

// due returns the replicas whose log is not yet compacted as far as decided. The one with the most
// bytes to compact comes first.
func (c *cleaner) due() []*localReplica {
	type job struct {
		r     *localReplica
		bytes int64
	}
	var jobs []job
	for _, r := range c.m.partitions() {
		state := r.partition.compactionState()
		if r.plog.Failed() != nil || !r.partition.config.Load().CleanupCompact || r.plog.CleanedTo() >= state.to {
			continue
		}
		d, err := r.plog.Dirty(state.to, 0, c.m.Now())
		if err != nil {
			continue // most likely closed; otherwise compact logs the error
		}
		jobs = append(jobs, job{r, d.Bytes})
	}
	slices.SortStableFunc(jobs, func(a, b job) int { return cmp.Compare(b.bytes, a.bytes) })
	var due []*localReplica
	for _, j := range jobs {
		due = append(due, j.r)
	}
	return due
}

// compact compacts one log. It returns false if it could not.
func (c *cleaner) compact(ctx context.Context, r *localReplica) bool {
	if ctx.Err() != nil {
		return false
	}
	state := r.partition.compactionState()
	args := log.CompactArgs{
		To: state.to, DropTo: state.dropTo, Covered: state.index, Buffer: c.buffer(),
		Active: r.partition.machine.activeProducers, Share: delivery.ParseEntry, Throttle: c.pace.Wait,
	}
	began := c.m.Now()
	done, err := r.plog.Compact(ctx, args)
	if errors.Is(err, log.ErrNotSaved) {
		if err = r.group.Checkpoint(); err == nil {
			done, err = r.plog.Compact(ctx, args)
		}
	}
	c.bytesRead.Add(done.BytesRead)
	switch {
	case err == nil:
		c.logCompaction(r, &done, c.m.Now().Sub(began))
		return true
	case errors.Is(err, log.ErrNotSaved):
		// A later round compacts this log. Its last segment to compact has entries that are not
		// committed yet, or the log is behind the state of the machine.
	default:
		c.logFailure(r, err)
	}
	return false
}

func (c *cleaner) logCompaction(r *localReplica, d *log.Compacted, took time.Duration) {
	c.m.Logger.Debug("log compacted",
		"topic", r.partition.Topic, "partition", r.id.Partition, "from", d.From, "to", d.To,
		"bytes before", d.BytesBefore, "bytes after", d.BytesAfter, "records", d.RecordsRead, "kept", d.RecordsKept,
		"tombstones removed", d.Tombstones, "aborted", d.Aborted, "markers removed", d.Markers,
		"share entries removed", d.Shares, "keys", d.Keys, "rounds", d.Rounds,
		"segments", d.SegmentsRead, "segments written", d.SegmentsWritten, "read", d.BytesRead, "written", d.BytesWritten,
		"took", took.Round(time.Millisecond))
}

// logFailure logs why a compaction failed, unless the replica or the node is closing.
func (c *cleaner) logFailure(r *localReplica, err error) {
	if errors.Is(err, log.ErrClosed) || errors.Is(err, context.Canceled) {
		return
	}
	c.failures.Add(1)
	level := slog.LevelError
	if errors.Is(err, log.ErrOffsetOutOfRange) {
		level = slog.LevelWarn // the log was reset, and copies the leader's log again
	}
	c.m.Logger.Log(context.Background(), level, "compaction failed", "topic", r.partition.Topic, "partition", r.id.Partition, "err", err)
}

// partitions returns the local replicas without coordinator shards.
func (m *Manager) partitions() []*localReplica {
	m.mu.RLock()
	defer m.mu.RUnlock()
	var list []*localReplica
	for _, r := range m.replicas {
		if r.partition != nil {
			list = append(list, r)
		}
	}
	return list
}

// cleanedTo returns the offset up to which the local replica is compacted durably. It returns false
// if there is no replica in service here.
func (m *Manager) cleanedTo(id raft.GroupID) (log.Offset, bool) {
	r := m.lookup(id)
	if r == nil || r.partition == nil || r.plog.Failed() != nil {
		return 0, false
	}
	return r.plog.CleanedTo(), true
}
