package partition

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
	"balsa/server/queue/delivery"
	"balsa/server/queue/flow"
)

// Partition is a local replica of a partition. All methods are safe for concurrent use.
type Partition struct {
	Topic string
	ID    raft.GroupID

	now          func() time.Time
	logger       *slog.Logger
	image        func() *metadata.Image
	resolver     *metadata.Resolver
	plog         *log.Log
	group        atomic.Pointer[raft.Group]
	machine      *machine
	config       atomic.Pointer[metadata.TopicConfig]
	configured   atomic.Uint64 // how often config was set
	queueSegment int64         // the largest segment in bytes while the topic is a queue
	// recompress implements compression.type. It is nil if batches are stored as their producers
	// compressed them. slots bounds the batches that this node recompresses at a time.
	recompress atomic.Pointer[batch.Recompressor]
	slots      chan struct{}

	createdAsMirror bool
	isRegistryLog   bool
	phase           atomic.Uint32 // the mirroring.Phase of the machine, for writers

	currentConfig func() (*metadata.TopicConfig, bool) // see Manager.currentConfig
	mayDelete     timers.Agreement
	correctTime   func(time.Time) time.Time // see ManagerConfig.CorrectTime

	hw       atomic.Int64 // high watermark: the offset after the last committed record
	lso      atomic.Int64 // first offset of the oldest open transaction, else the high watermark
	logStart atomic.Int64
	changes  *atomic.Uint64                  // see Changes
	catalog  atomic.Pointer[catalog.Catalog] // the archived segments; see archived
	archive  replica.Archive                 // reads them; nil: this node has no archive
	bell     *replica.Bell                   // tells the archive of changes
	eviction eviction
	waiters  waiters
	fetched  flow.Use         // by a consumer
	delivery *delivery.Engine // delivers records to share groups

	life context.Context //nolint:containedctx // it is the partition's own, and ends when the replica closes
	end  context.CancelFunc

	// decisionApplied is called when a decision about compaction was applied. It may be nil, and
	// must not block.
	decisionApplied func()
	deciding        *raft.Proposal // this leader's last decision about compaction; used by the cleaner's goroutine only

	reclaimDue    chan<- struct{} // wakes the cleaner; may be nil
	reclaimWanted atomic.Bool     // see wakeReclaim
	reclaimer     reclaimDecider

	// Only the Manager's goroutine uses these.
	seen         log.Index  // the end of the log at the last sweep
	retainedEnd  log.Offset // the high watermark at the last call of retainSize
	retentionDue bool       // the last check had a stale config, so the next sweep repeats it

	// mu is held from the check of a batch or marker to its proposal, so that they are proposed in
	// the order in which they were checked. It guards the fields below.
	mu        sync.Mutex
	verifying map[int64]*Verification // by producer id
	next      log.Offset              // offset of the next proposed batch: only the leader of term leading assigns offsets
	leading   raft.Leadership         // the term to which verifying, next and machine.inFlight belong
	ids       *deduplication          // of queue.deduplication; nil until it is needed
	// mirrorAppend is the last write or promotion of a mirror. The next one waits until it has settled.
	mirrorAppend *MirrorAppend

	placements placements
	warnings   *throttle.LogLines[warning] // of the node

	accounts   accounts
	readingIDs sync.WaitGroup // see beginReading
}

// TopicPartition returns the topic's id and the partition's number.
func (p *Partition) TopicPartition() metadata.TopicPartition {
	return metadata.TopicPartition{Topic: p.ID.Topic, Partition: p.ID.Partition}
}

func (p *Partition) highWatermark() log.Offset  { return log.Offset(p.hw.Load()) }
func (p *Partition) logStartOffset() log.Offset { return log.Offset(p.logStart.Load()) }
func (p *Partition) rawLastStable() log.Offset  { return log.Offset(p.lso.Load()) }

func (p *Partition) setLogStart(o log.Offset) {
	p.logStart.Store(int64(o))
	p.allowTrim()
}

// localStart returns the offset below which this replica needs no files: the records are deleted,
// or have moved to the archive.
func (p *Partition) localStart() log.Offset { return max(p.logStartOffset(), p.archived().LocalStart) }

// allowTrim lets the Raft group, if it is open, delete the entries below localStart.
func (p *Partition) allowTrim() {
	if g := p.group.Load(); g != nil {
		g.SetLogStart(p.localStart())
	}
}

// lastStableOffset returns the last stable offset as clients see it. The log start offset may lie
// within an open transaction: then it is the log start offset. It is never above the high
// watermark, although the log start offset of a follower that catches up may be.
func (p *Partition) lastStableOffset() log.Offset {
	return min(max(p.rawLastStable(), p.logStartOffset()), p.highWatermark())
}

// Leadership returns the leader, as far as this replica knows it.
func (p *Partition) Leadership() raft.Leadership {
	g := p.group.Load()
	if g == nil {
		return raft.Leadership{Leader: raft.NoNode}
	}
	return g.Leadership()
}

// Size returns the bytes of the partition on this disk.
func (p *Partition) Size() int64 { return p.plog.Size() }

// Offsets returns the log start offset, the high watermark and the log end offset of this replica.
func (p *Partition) Offsets() (start, hw, end log.Offset) {
	return p.logStartOffset(), p.highWatermark(), p.plog.NextOffset()
}

// leader returns the Raft group and its leadership if this replica leads and is ready. currentEpoch
// is the leader epoch that the client knows, or -1 (KIP-320). Errors: NOT_LEADER_OR_FOLLOWER,
// FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH.
func (p *Partition) leader(currentEpoch log.Epoch) (*raft.Group, raft.Leadership, error) {
	g := p.group.Load()
	if g == nil {
		return nil, raft.Leadership{}, kerr.NotLeaderForPartition
	}
	l := g.Leadership()
	if currentEpoch >= 0 && currentEpoch < l.Epoch {
		return nil, l, kerr.FencedLeaderEpoch
	}
	if currentEpoch > l.Epoch {
		return nil, l, kerr.UnknownLeaderEpoch
	}
	if l.Leader != g.Host() || !l.Ready {
		return nil, l, kerr.NotLeaderForPartition
	}
	return g, l, nil
}

// readyTimeout bounds the wait for a leader that was just elected. Becoming ready takes one round
// of replication, unless the leader's disk hangs.
const readyTimeout = time.Second

// AwaitReady waits while this replica is an elected leader that has not yet applied all entries of
// earlier terms. Clients learn early who was elected; if they were refused here, they would have to
// ask again. It gives up after readyTimeout, when ctx ends, and when the partition closes.
func (p *Partition) AwaitReady(ctx context.Context) {
	if !p.Elected() {
		return
	}
	w := NewWaiter(1, false)
	p.waiters.add(w)
	defer p.waiters.remove(w)
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for p.Elected() {
		select {
		case <-w.C():
		case <-p.life.Done():
			return
		case <-ctx.Done():
			return
		}
	}
}

// Elected says whether this replica was elected leader but is not ready to serve clients yet.
func (p *Partition) Elected() bool {
	g := p.group.Load()
	if g == nil {
		return false
	}
	l := g.Leadership()
	return l.Leader == g.Host() && !l.Ready
}

// MinInsyncReplicas returns the topic's min.insync.replicas.
func (p *Partition) MinInsyncReplicas() int { return p.config.Load().MinInsyncReplicas }

// SetConfig applies a changed topic configuration.
func (p *Partition) SetConfig(c metadata.TopicConfig) {
	old := p.config.Swap(&c)
	p.configured.Add(1)
	if old == nil || old.Compression != c.Compression || old.CompressionLevel != c.CompressionLevel {
		p.recompress.Store(recompressor(c))
	}
	p.plog.SetConfig(logConfig(c, p.queueSegment))
	if old == nil || *old != c {
		p.bell.Ring()
	}
}
