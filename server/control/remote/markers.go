package remote

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/coordinator/txn"
	"balsa/server/kafka/handler"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/partition"
)

const (
	// markersInFlight bounds the requests with markers that are under way to one node.
	markersInFlight = 4
	// maxMarkers bounds the markers in one request.
	maxMarkers = 4096
	// A marker that could not be written is sent again after markerPause. The pause doubles after
	// each attempt, up to maxMarkerPause.
	markerPause    = 10 * time.Millisecond
	maxMarkerPause = 500 * time.Millisecond
	// markerTimeout is how long a marker may take before a warning is logged, and the time between
	// warnings.
	markerTimeout = 10 * time.Second
)

// Markers sends the markers of decided transactions to the leaders of their partitions. It never
// gives up, because a decided transaction must end in all its partitions.
type Markers struct {
	Config

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu     sync.Mutex
	queues map[raft.NodeID]*markerQueue
}

// markerQueue is the queue of markers for one node.
type markerQueue struct {
	queue    []*pendingMarker
	inFlight int
}

// ending tracks the markers of one transaction.
type ending struct {
	ctx      context.Context // ends when the coordinator loses its leadership
	id       string
	metadata uint64
	left     atomic.Int64
	done     func()
}

// pendingMarker is a marker that has not been written yet.
type pendingMarker struct {
	handler.TransactionMarker
	ending  *ending
	pause   time.Duration
	since   time.Time
	warning throttle.LogLine
}

// NewMarkers returns a sender of markers. Call Close when it is no longer needed.
func NewMarkers(c Config) *Markers {
	m := &Markers{Config: c, queues: map[raft.NodeID]*markerQueue{}}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m
}

// Close stops all work. The coordinator must be closed first, so that no new markers arrive.
func (m *Markers) Close() {
	m.cancel()
	m.wg.Wait()
}

// Complete writes a transaction's markers and then calls done; see coordinator.Config.Complete.
func (m *Markers) Complete(ctx context.Context, c txn.Completion, done func()) {
	e := &ending{ctx: ctx, id: c.TransactionalID, metadata: c.Metadata, done: done}
	e.left.Store(int64(len(c.Partitions)))
	now := time.Now()
	pending := make([]*pendingMarker, len(c.Partitions))
	for i, p := range c.Partitions {
		pending[i] = &pendingMarker{
			TransactionMarker: handler.TransactionMarker{
				Partition: metadata.TopicPartition{Topic: p.Topic, Partition: p.Partition},
				Marker: partition.Marker{
					ProducerID: c.ProducerID, ProducerEpoch: c.Epoch, CoordinatorEpoch: c.CoordinatorEpoch,
					Commit: c.Commit, TransactionVersion: c.Version,
				},
			},
			ending: e, since: now,
		}
	}
	m.wg.Go(func() {
		if len(pending) == 0 {
			done()
		}
		m.route(pending)
	})
}

// route queues markers for the leaders of their partitions. The marker of a deleted partition
// counts as written. A marker whose partition has no known leader is tried again later.
func (m *Markers) route(pending []*pendingMarker) {
	if m.ctx.Err() != nil {
		return
	}
	image := m.Image()
	var later []*pendingMarker
	for _, p := range pending {
		if p.ending.ctx.Err() != nil {
			continue
		}
		tp := p.Partition
		if _, exists := image.Partition(tp.Topic, tp.Partition); !exists {
			if image.Version >= p.ending.metadata {
				p.ending.written()
			} else {
				later = append(later, p) // the topic is newer than this node's metadata
			}
			continue
		}
		if leader := m.Leader(tp.Topic, tp.Partition).Leader; leader != raft.NoNode {
			m.push(leader, p)
		} else {
			later = append(later, p)
		}
	}
	m.later(later)
}

// written counts a marker that was written or is no longer needed.
func (e *ending) written() {
	if e.left.Add(-1) == 0 {
		e.done()
	}
}

// later routes markers again after a pause.
func (m *Markers) later(pending []*pendingMarker) {
	if len(pending) == 0 {
		return
	}
	pause := maxMarkerPause
	now := time.Now()
	for _, p := range pending {
		p.pause = min(max(2*p.pause, markerPause), maxMarkerPause)
		pause = min(pause, p.pause)
		if p.warning.Lasts(now, markerTimeout) {
			m.Logger.Warn("a transaction marker cannot be written yet, still trying", "transactionalId", p.ending.id,
				"partition", p.Partition, "producerId", p.ProducerID, "since", p.since)
		}
	}
	m.wg.Go(func() {
		if timers.Sleep(m.ctx, pause) {
			m.route(pending)
		}
	})
}

// push queues a marker for a node.
func (m *Markers) push(node raft.NodeID, p *pendingMarker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	queue := m.queues[node]
	if queue == nil {
		queue = &markerQueue{}
		m.queues[node] = queue
	}
	queue.queue = append(queue.queue, p)
	if queue.inFlight < markersInFlight {
		queue.inFlight++
		m.wg.Go(func() { m.drain(node, queue) })
	}
}

// drain sends the markers that are queued for a node. Markers that arrive during a request go into
// the next one.
func (m *Markers) drain(node raft.NodeID, queue *markerQueue) {
	for {
		m.mu.Lock()
		n := min(len(queue.queue), maxMarkers)
		pending := queue.queue[:n:n]
		queue.queue = queue.queue[n:]
		if n == 0 {
			queue.queue = nil
			queue.inFlight--
		}
		m.mu.Unlock()
		if n == 0 {
			return
		}
		m.send(node, pending)
	}
}

// send writes markers to a node, and queues the failed ones again.
func (m *Markers) send(node raft.NodeID, pending []*pendingMarker) {
	batch := make(markerBatch, len(pending))
	for i, p := range pending {
		batch[i] = p.TransactionMarker
	}
	outcomes, err := peer.Call(m.ctx, m.Peers, node, markersService, batch)
	if peer.Complete(outcomes, len(pending), err) != nil {
		m.later(pending)
		return
	}
	var again []*pendingMarker
	for i, p := range pending {
		switch {
		case outcomes[i] == nil:
			p.ending.written()
		case errors.Is(outcomes[i], kerr.InvalidProducerEpoch):
			// The partition knows a later epoch of the producer, so this transaction is no longer
			// open there.
			m.Logger.Info("skipped a transaction marker: the producer has a later epoch", "transactionalId", p.ending.id, "partition", p.Partition,
				"producerId", p.ProducerID, "epoch", p.ProducerEpoch)
			p.ending.written()
		case errors.Is(outcomes[i], kerr.PolicyViolation):
			p.ending.written() // a mirror has refused the records of the transaction, too
		default:
			// The partition has moved or cannot be written. TRANSACTION_COORDINATOR_FENCED is also
			// possible: then this node will soon learn that it is no longer the coordinator.
			again = append(again, p)
		}
	}
	m.later(again)
}
