package remote

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/raft"
	"balsa/server/coordinator/txn"
	"balsa/server/kafka/handler"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
)

// markedCluster has nodes that receive markers, and the sender's view of the leaders.
type markedCluster struct {
	mu      sync.Mutex
	image   *metadata.Image
	leaders map[metadata.TopicPartition]raft.NodeID // the sender's view
	really  map[metadata.TopicPartition]raft.NodeID
	down    map[raft.NodeID]bool
	answer  func(m handler.TransactionMarker) *kerr.Error
	written map[metadata.TopicPartition]int
	calls   int
	largest int
}

func newMarkedCluster(partitions int) *markedCluster {
	c := &markedCluster{
		image:   metadata.NewImage().Apply(5, nil),
		leaders: map[metadata.TopicPartition]raft.NodeID{}, really: map[metadata.TopicPartition]raft.NodeID{},
		down: map[raft.NodeID]bool{}, written: map[metadata.TopicPartition]int{},
	}
	topic := &metadata.Topic{ID: metadata.TopicID{1}, Name: "t", Partitions: make([]metadata.Partition, partitions)}
	c.image.SetTopic(topic)
	for p := range int32(partitions) {
		tp := metadata.TopicPartition{Topic: topic.ID, Partition: p}
		c.leaders[tp] = raft.NodeID(1 + p%3)
		c.really[tp] = c.leaders[tp]
	}
	return c
}

func (c *markedCluster) leader(topic metadata.TopicID, p int32) raft.Leadership {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n, known := c.leaders[metadata.TopicPartition{Topic: topic, Partition: p}]; known {
		return raft.Leadership{Leader: n, Epoch: 1}
	}
	return raft.Leadership{Leader: raft.NoNode}
}

func (c *markedCluster) currentImage() *metadata.Image {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.image
}

// peers returns the sender's connection to the nodes.
func (c *markedCluster) peers() *peer.Peers {
	network := &peertest.Network{Fault: func(_ context.Context, _, to raft.NodeID, _ uint8) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.down[to] {
			return raft.ErrUnreachable
		}
		return nil
	}}
	for node := range raft.NodeID(4) {
		peer.Handle(network.Node(node), markersService, func(_ context.Context, _ raft.NodeID, batch markerBatch) (peer.Errors, error) {
			return c.write(node, batch), nil
		})
	}
	return network.Node(9)
}

func (c *markedCluster) write(node raft.NodeID, batch markerBatch) peer.Errors {
	time.Sleep(time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls++
	c.largest = max(c.largest, len(batch))
	errs := make(peer.Errors, len(batch))
	for i, m := range batch {
		switch {
		case c.really[m.Partition] != node:
			errs[i] = kerr.NotLeaderForPartition
		case c.answer != nil && c.answer(m) != nil:
			errs[i] = c.answer(m)
		default:
			c.written[m.Partition]++
		}
	}
	return errs
}

// count returns how often a partition's marker was written.
func (c *markedCluster) count(p metadata.TopicPartition) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.written[p]
}

// change changes the state of the cluster.
func (c *markedCluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *markedCluster) sender() *Markers {
	return NewMarkers(Config{Image: c.currentImage, Leader: c.leader, Peers: c.peers(), Logger: slog.New(slog.DiscardHandler)})
}

func completion(id int64, version uint64, partitions ...metadata.TopicPartition) txn.Completion {
	c := txn.Completion{
		TransactionalID: fmt.Sprint("tx", id), ProducerID: id, Epoch: 3, CoordinatorEpoch: 9, Commit: true,
		Version: 2, Metadata: version,
	}
	for _, p := range partitions {
		c.Partitions = append(c.Partitions, txn.Partition{Topic: p.Topic, Partition: p.Partition})
	}
	return c
}

func tp(p int32) metadata.TopicPartition {
	return metadata.TopicPartition{Topic: metadata.TopicID{1}, Partition: p}
}

func TestMarkersFollowPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMarkedCluster(9)
		m := c.sender()
		defer m.Close()
		delete(c.leaders, tp(1))                                    // leader unknown
		c.really[tp(2)] = 1                                         // moved
		c.down[3] = true                                            // and with it the leaders of 5 and 8
		gone := metadata.TopicPartition{Topic: metadata.TopicID{7}} // deleted
		grown := tp(9)                                              // newer than the sender's metadata
		var done atomic.Int32
		m.Complete(context.Background(), completion(1, 6, tp(0), tp(1), tp(2), tp(5), gone, grown), func() { done.Add(1) })
		time.Sleep(30 * time.Second)
		if c.count(tp(0)) != 1 || done.Load() != 0 {
			t.Fatalf("written %d, %d, %d, %d; done %d", c.count(tp(0)), c.count(tp(1)), c.count(tp(2)), c.count(tp(5)), done.Load())
		}
		c.change(func() {
			c.leaders[tp(1)], c.really[tp(1)] = 2, 2
			c.leaders[tp(2)] = 1
			c.down[3] = false
		})
		time.Sleep(2 * time.Second)
		if c.count(tp(1)) != 1 || c.count(tp(2)) != 1 || c.count(tp(5)) != 1 || done.Load() != 0 {
			t.Fatalf("written %d, %d, %d, %d; done %d", c.count(tp(0)), c.count(tp(1)), c.count(tp(2)), c.count(tp(5)), done.Load())
		}
		c.change(func() {
			next := *c.image
			next.Version = 6 // from this version on, a missing partition is deleted
			c.image = &next
		})
		time.Sleep(time.Second)
		if done.Load() != 1 {
			t.Fatalf("done %d times", done.Load())
		}
	})
}

func TestMarkersThatAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMarkedCluster(3)
		m := c.sender()
		defer m.Close()
		fenced := true
		c.answer = func(m handler.TransactionMarker) *kerr.Error {
			switch {
			case m.Partition == tp(0):
				return kerr.InvalidProducerEpoch // the partition knows a later epoch
			case m.Partition == tp(1) && fenced:
				return kerr.TransactionCoordinatorFenced
			}
			return nil
		}
		var done atomic.Int32
		m.Complete(context.Background(), completion(1, 0, tp(0), tp(1), tp(2)), func() { done.Add(1) })
		time.Sleep(time.Minute)
		if done.Load() != 0 {
			t.Fatal("done although a partition refuses its marker")
		}
		c.change(func() {
			fenced = false
		})
		time.Sleep(time.Second)
		if done.Load() != 1 || c.count(tp(2)) != 1 {
			t.Errorf("done %d times, written %d times", done.Load(), c.count(tp(2)))
		}
	})
}

// Markers are dropped when their coordinator loses its leadership, and when the node stops.
func TestMarkersGiveUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMarkedCluster(3)
		m := c.sender()
		c.down[1], c.down[2] = true, true
		ctx, cancel := context.WithCancel(context.Background())
		never := func() { t.Error("done") }
		m.Complete(ctx, completion(1, 0, tp(0)), never)
		m.Complete(context.Background(), completion(2, 0, tp(1)), never)
		time.Sleep(time.Second)
		cancel()
		time.Sleep(time.Second)
		c.change(func() {
			c.down[1] = false
		})
		time.Sleep(time.Second)
		if n := c.count(tp(0)) + c.count(tp(1)); n != 0 {
			t.Errorf("%d were written", n)
		}
		m.Close()
		m.Complete(context.Background(), completion(3, 0), func() {}) // has no partitions, so done is called at once
	})
}

// Markers that arrive during a request go together into the next one.
func TestMarkersAreBatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMarkedCluster(3)
		m := c.sender()
		defer m.Close()
		const transactions = 5000
		var done atomic.Int32
		for i := range int64(transactions) {
			m.Complete(context.Background(), completion(i, 0, tp(0), tp(1), tp(2)), func() { done.Add(1) })
		}
		m.Complete(context.Background(), completion(-1, 0), func() { done.Add(1) })
		time.Sleep(time.Second)
		if done.Load() != transactions+1 {
			t.Errorf("%d of %d are done", done.Load(), transactions+1)
		}
		c.change(func() {
			if c.calls > 100 || c.largest > maxMarkers {
				t.Errorf("%d calls, of up to %d markers", c.calls, c.largest)
			}
		})
	})
}

func TestMarkerError(t *testing.T) {
	for _, test := range []struct {
		err  error
		want int16
	}{
		{nil, 0},
		{raft.ErrNotLeader, kerr.NotLeaderForPartition.Code},
		{fmt.Errorf("shard 3: %w", kerr.CoordinatorLoadInProgress), kerr.NotLeaderForPartition.Code},
		{fmt.Errorf("partition: %w", kerr.InvalidProducerEpoch), kerr.InvalidProducerEpoch.Code},
	} {
		if got := peer.Code(markerError(test.err)); got != test.want {
			t.Errorf("%v is %d, want %d", test.err, got, test.want)
		}
	}
	if got := peer.Code(errors.New("other")); got != kerr.UnknownServerError.Code {
		t.Errorf("another error is %d", got)
	}
}
