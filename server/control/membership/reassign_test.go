package membership

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/raft"
	"balsa/server/metadata"
)

// copying is a group whose new replica catches up by one entry a second, until its disk is full.
type copying struct {
	began time.Time
	last  log.Index
}

func (c copying) ID() raft.GroupID            { return raft.GroupID{Topic: metadata.TopicID{1}} }
func (c copying) Leadership() raft.Leadership { return raft.Leadership{} }

func (c copying) Progress() []raft.Progress {
	now := log.Index(time.Since(c.began) / time.Second)
	return []raft.Progress{
		{Member: raft.Member{Node: 1, Voter: true}, Match: 1000 + now}, // clients continue to produce
		{Member: raft.Member{Node: 2}, Match: min(now, c.last)},
	}
}

func (c copying) Reconcile(context.Context, raft.Target) (raft.Reconciled, error) {
	return raft.Reconciled{Waiting: "the disk is full", CatchingUp: true}, nil
}

// A move keeps its slot while its new replica makes progress, however long that takes. Without
// progress it gives up the slot, logs why, and pauses.
func TestMoveWithoutProgressGivesUpItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said bytes.Buffer
		r := newReassigner(1, slog.New(slog.NewTextHandler(&said, nil)))
		topic := &metadata.Topic{
			ID:         metadata.TopicID{1},
			Partitions: []metadata.Partition{{Replicas: []raft.NodeID{1, 2}, Adding: []raft.NodeID{2}}},
		}
		image := metadata.NewImage()
		image.SetTopic(topic)
		r.image = func() *metadata.Image { return image }
		g := copying{time.Now(), 60}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		r.move(ctx, g)
		if took := time.Since(g.began); took < time.Minute || took > time.Minute+2*catchUpTimeout {
			t.Errorf("gave up after %v", took)
		}
		if !strings.Contains(said.String(), "the disk is full") {
			t.Errorf("said %q", &said)
		}
		if r.tryStart(g.ID()) {
			t.Error("it is tried again before others had their turn")
		}
		time.Sleep(reassignPause)
		if !r.tryStart(g.ID()) {
			t.Error("it is not tried again")
		}
	})
}

type noOutages struct{}

func (noOutages) OutOfService(raft.NodeID, raft.GroupID) bool { return false }
func (noOutages) OutagesVersion() uint64                      { return 0 }

// A change of the metadata costs as much as the partitions that it changes, however many there are.
func TestOnlyChangedPartitionsAreChecked(t *testing.T) {
	r := newReassigner(1, slog.New(slog.DiscardHandler))
	r.unreadable = func() map[raft.GroupID]bool { return nil }
	image := metadata.NewImage()
	for i := range 100 {
		topic := &metadata.Topic{
			ID: metadata.TopicID{1, byte(i)}, Partitions: []metadata.Partition{{Replicas: []raft.NodeID{2}}},
		}
		image.SetTopic(topic)
	}
	looked := 0
	r.image, r.outages = func() *metadata.Image { return image }, noOutages{}
	r.groups = func() []*raft.Group { return nil }
	r.group = func(raft.GroupID) *raft.Group {
		looked++
		return nil
	}
	for _, want := range []int{100, 0, 1, 0} {
		if want == 1 {
			next := *image
			next.SetTopic(&metadata.Topic{
				ID: metadata.TopicID{1, 7}, Partitions: []metadata.Partition{{Replicas: []raft.NodeID{2, 3}}},
			})
			image = &next
		}
		looked = 0
		if r.withWork(); looked != want {
			t.Errorf("looked at %d partitions, want %d", looked, want)
		}
	}
	r.leadershipChanged(raft.GroupID{Topic: metadata.TopicID{1, 9}}, raft.Leadership{Leader: 1, Ready: true})
	if looked = 0; r.withWork() != nil || looked != 1 {
		t.Errorf("looked at %d partitions after an election, want 1", looked)
	}
}
