package coordinator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/offsets"
)

// topicReader is a monitor that follows the only partition of __consumer_offsets.
type topicReader struct {
	c        *testCluster
	position log.Offset
	offsets  map[string]int64 // by group and partition
	groups   map[string]int   // the number of members, by group
}

func newTopicReader(c *testCluster) *topicReader {
	return &topicReader{c: c, offsets: map[string]int64{}, groups: map[string]int{}}
}

// read makes one fetch, and returns whether it brought records.
func (r *topicReader) read(maxBytes int) bool {
	r.c.t.Helper()
	var b batch.Batch
	var end log.Offset
	leader := r.c.shards[0].leadership()
	err := r.c.hosts[leader.Leader].ReadOffsetsTopic(0, func(v *offsets.View, s *group.State) {
		b, end = v.Read(r.position, maxBytes, true, s, leader.Epoch), v.End()
	})
	if err != nil {
		r.c.t.Fatal(err)
	}
	if b == nil {
		if end > 0 && r.position < end {
			r.c.t.Fatalf("nothing from offset %d on, the topic ends at %d", r.position, end)
		}
		return false
	}
	records := b.Records(1 << 30)
	defer records.Close()
	for records.Next() {
		if rec := records.Record(); rec.Offset >= r.position { // clients skip earlier records of a batch
			r.take(rec)
			r.position = rec.Offset + 1
		}
	}
	if records.Err() != nil || r.position > end {
		r.c.t.Fatalf("read up to offset %d of %d: %v", r.position, end, records.Err())
	}
	return true
}

func (r *topicReader) take(rec batch.Record) {
	r.c.t.Helper()
	offsetKey, groupKey := kmsg.NewOffsetCommitKey(), kmsg.NewGroupMetadataKey()
	if rec.Key[1] == 2 {
		value := kmsg.NewGroupMetadataValue()
		if err := groupKey.ReadFrom(rec.Key); err != nil {
			r.c.t.Fatal(err)
		}
		if delete(r.groups, groupKey.Group); rec.Value != nil {
			if err := value.ReadFrom(rec.Value); err != nil {
				r.c.t.Fatal(err)
			}
			r.groups[groupKey.Group] = len(value.Members)
		}
		return
	}
	if err := offsetKey.ReadFrom(rec.Key); err != nil {
		r.c.t.Fatal(err)
	}
	key := fmt.Sprint(offsetKey.Group, offsetKey.Partition)
	if delete(r.offsets, key); rec.Value != nil {
		value := kmsg.NewOffsetCommitValue()
		if err := value.ReadFrom(rec.Value); err != nil {
			r.c.t.Fatal(err)
		}
		r.offsets[key] = value.Offset
	}
}

// check reads to the end and compares the result with the coordinator's answers.
func (r *topicReader) check(what string, ids []string) {
	r.c.t.Helper()
	for r.read(1 << 20) {
	}
	want := map[string]int64{}
	for _, id := range ids {
		for partition, offset := range r.c.offsets(id) {
			want[fmt.Sprint(id, partition)] = offset
		}
	}
	if !maps.Equal(r.offsets, want) {
		r.c.t.Fatalf("%s: the reader has offsets\n%v, the coordinator\n%v", what, r.offsets, want)
	}
	for id, members := range r.groups {
		req := kmsg.NewPtrDescribeGroupsRequest()
		req.Groups = []string{id}
		g := r.c.ask(r.c.shards[0].leadership().Leader, req).(*kmsg.DescribeGroupsResponse).Groups[0]
		if g.State == "Dead" || len(g.Members) != members {
			r.c.t.Fatalf("%s: the reader has group %s with %d members, the coordinator %+v", what, id, members, g)
		}
	}
}

// offsets returns the committed offsets of a group.
func (c *testCluster) offsets(id string) map[int32]int64 {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Version = 8
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group, g.Topics = id, nil
	req.Groups = append(req.Groups, g)
	found := map[int32]int64{}
	for _, t := range c.ask(c.shards[0].leadership().Leader, req).(*kmsg.OffsetFetchResponse).Groups[0].Topics {
		for _, p := range t.Partitions {
			found[p.Partition] = p.Offset
		}
	}
	return found
}

// topicWorld performs random operations on groups.
type topicWorld struct {
	*testCluster
	rnd   *rand.Rand
	ids   []string
	epoch int16
}

func (w *topicWorld) leader() *Host { return w.hosts[w.shards[0].leadership().Leader] }

func (w *topicWorld) id() string { return w.ids[w.rnd.IntN(len(w.ids))] }

func (w *topicWorld) commit() {
	req := commitRequest(w.id(), w.rnd.Int64N(1000))
	req.Topics[0].Partitions[0].Partition = w.rnd.Int32N(3)
	w.ask(w.leader().config.Node, req)
}

// transaction commits offsets in a transaction. The transaction is committed or aborted, at once or
// later.
func (w *topicWorld) transaction() {
	producer := 1 + w.rnd.Int64N(2)
	for range w.rnd.IntN(3) {
		req := txnCommitRequest(3, w.id(), producer, w.rnd.Int64N(1000))
		req.ProducerEpoch = w.epoch
		req.Topics[0].Partitions[0].Partition = w.rnd.Int32N(3)
		w.leader().CommitTransactional(context.Background(), group.Client{}, req, func(context.Context, int32) error { return nil })
	}
	if w.rnd.IntN(2) == 0 {
		w.end(producer, w.rnd.IntN(3) > 0)
	}
}

func (w *topicWorld) end(producer int64, commit bool) {
	m := group.Marker{ProducerID: producer, ProducerEpoch: w.epoch, CoordinatorEpoch: 1, Commit: commit}
	if err := w.leader().EndTransaction(context.Background(), 0, m); err != nil {
		w.t.Fatal(err)
	}
}

func (w *topicWorld) member() {
	node := w.leader().config.Node
	id := "m" + w.id()
	join := w.ask(node, joinRequest(id, "")).(*kmsg.JoinGroupResponse)
	w.ask(node, syncRequest(id, join, join.MemberID))
	if w.rnd.IntN(2) == 0 {
		leave := kmsg.NewPtrLeaveGroupRequest()
		leave.Group, leave.MemberID = id, join.MemberID
		w.ask(node, leave)
	}
}

func (w *topicWorld) remove() {
	req := kmsg.NewPtrDeleteGroupsRequest()
	req.Groups = []string{w.id(), "m" + w.id()}
	w.ask(w.leader().config.Node, req)
}

func (w *topicWorld) step() {
	switch n := w.rnd.IntN(100); {
	case n < 60:
		w.commit()
	case n < 80:
		w.transaction()
	case n < 88:
		w.member()
	case n < 94:
		w.remove()
	case n < 97:
		w.shards[0].elect(raft.NodeID(1+w.rnd.IntN(3)), w.rnd.IntN(2) == 0)
	default:
		time.Sleep(2 * topicIdle) // there is no reader, and members' sessions end
	}
}

// trim deletes the beginning of the log. Readers that were still there start again, because they
// may have missed deletions, as in a compacted topic.
func (w *topicWorld) trim(readers []*topicReader) {
	s := w.shards[0]
	s.mu.Lock()
	s.trimmed += w.rnd.IntN(len(s.entries) - s.trimmed + 1)
	start := s.next
	if s.trimmed < len(s.entries) {
		start = batch.Batch(s.entries[s.trimmed]).Header().BaseOffset
	}
	s.mu.Unlock()
	for _, r := range readers {
		if r.position < start {
			*r = *newTopicReader(w.testCluster)
		}
	}
}

// TestReadersOfTheOffsetsTopic: readers with pauses end up with the coordinator's state, across
// elections and with any part of the log deleted.
func TestReadersOfTheOffsetsTopic(t *testing.T) {
	for seed := range uint64(30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			in(t, 3, 1, func(t *testing.T, c *testCluster) {
				w := &topicWorld{testCluster: c, rnd: rand.New(rand.NewPCG(seed, 9)), ids: []string{"a", "b", "c", "d", "e"}}
				readers := []*topicReader{newTopicReader(c), newTopicReader(c), newTopicReader(c)}
				for range 300 {
					w.step()
					if r := readers[w.rnd.IntN(len(readers))]; w.rnd.IntN(3) == 0 {
						r.read(1 + w.rnd.IntN(500))
					}
					if w.rnd.IntN(40) == 0 {
						w.trim(readers)
					}
				}
				for i, r := range append(readers, newTopicReader(c)) {
					r.check(fmt.Sprintf("seed %d, reader %d", seed, i), w.ids)
				}
			})
		})
	}
}

// hasView reports whether a node has a view of the topic.
func (c *testCluster) hasView(id raft.NodeID) bool {
	s := c.hosts[id].shard(0)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.topic.view != nil
}

func TestOffsetsTopicCostsNothingUnread(t *testing.T) {
	in(t, 3, 1, func(t *testing.T, c *testCluster) {
		wantCode(t, "commit", commitCode(c.ask(1, commitRequest("g", 5))), nil)
		newTopicReader(c).check("reader", []string{"g"})
		if !c.hasView(1) {
			t.Error("the view was dropped at once")
		}
		time.Sleep(2 * topicIdle)
		for id := range c.hosts {
			if c.hasView(id) {
				t.Errorf("node %d keeps a view that nobody reads", id)
			}
		}
		if n := len(c.shards[0].entries); n != 1 {
			t.Errorf("%d entries: a reader of a log that was not trimmed writes nothing", n)
		}
	})
}

func TestOffsetsTopicIsReadFromTheLeader(t *testing.T) {
	in(t, 2, 1, func(t *testing.T, c *testCluster) {
		for _, id := range []raft.NodeID{1, 2} {
			want := map[raft.NodeID]error{1: nil, 2: kerr.NotLeaderForPartition}[id]
			if err := c.hosts[id].ReadOffsetsTopic(0, func(*offsets.View, *group.State) {}); !errors.Is(err, want) {
				t.Errorf("node %d: %v, want %v", id, err, want)
			}
		}
		woken := make(chan struct{}, 10)
		c.hosts[1].WatchOffsetsTopic(0, 0, "reader", func() { woken <- struct{}{} })
		if len(woken) != 0 {
			t.Error("woken before there is anything")
		}
		wantCode(t, "commit", commitCode(c.ask(1, commitRequest("g", 5))), nil)
		<-woken
		c.hosts[1].UnwatchOffsetsTopic(0, "reader")
		c.hosts[1].WatchOffsetsTopic(0, 0, "late", func() { woken <- struct{}{} })
		<-woken // the topic has another end already
		c.hosts[1].WatchOffsetsTopic(0, 2, "deposed", func() { woken <- struct{}{} })
		c.shards[0].elect(2, false)
		<-woken
	})
}

// TestWatchOfAnUnpreparedOffsetsTopic: before a view has read the log, it looks empty. A reader
// that saw an empty topic must be woken all the same.
func TestWatchOfAnUnpreparedOffsetsTopic(t *testing.T) {
	in(t, 1, 1, func(t *testing.T, c *testCluster) {
		wantCode(t, "commit", commitCode(c.ask(1, commitRequest("g", 5))), nil)
		s := c.hosts[1].shard(0)
		s.mu.Lock()
		s.startTopicView()
		s.mu.Unlock()
		woken := make(chan struct{}, 1)
		c.hosts[1].WatchOffsetsTopic(0, 0, "reader", func() { woken <- struct{}{} })
		if len(woken) == 0 {
			t.Error("the reader waits although there is a record")
		}
	})
}
