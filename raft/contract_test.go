package raft

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log/vfs"
	"balsa/raft/internal/termstore"
)

// These tests cover stores that cannot do their part for hashicorp/raft.

// The library uses a change of members even if it could not store it. The leader must not base the
// next change on it: majorities before and after two changes need not overlap.
func TestLeaderThatCannotStoreAChangeOfMembersStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, faults := newBubbleCluster(t, 3, everyAppend, quick)
		defer c.stop()
		c.same(c.write("a", 3))
		leader := c.leader()
		faults[leader.id-1].Inject(vfs.Fail(vfs.OpWrite).On("*.log").With(vfs.ErrNoSpace))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := leader.group.addLearner(ctx, 4); err == nil {
			t.Error("a change that is stored nowhere succeeded")
		}
		faults[leader.id-1].SetRule(nil)
		time.Sleep(closeTimeout)
		if err := leader.group.TakenOut(); !errors.Is(err, vfs.ErrNoSpace) {
			t.Errorf("the former leader believes in members %v and goes on (%v)", leader.group.Members(), err)
		}
		c.write("b", 3) // the others continue
	})
}

// refusingLog is a log on a disk that refuses entries until a certain time.
type refusingLog struct {
	*hraft.InmemStore
	until time.Time
}

func (l *refusingLog) StoreLogs(logs []*hraft.Log) error {
	if time.Now().Before(l.until) {
		return vfs.ErrNoSpace
	}
	return l.InmemStore.StoreLogs(logs)
}

// The leader of the metadata group must not use an unstored change of members either.
func TestMetadataLeaderStoresAChangeOfMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, quick)
		defer c.stop()
		c.leader()
		store := &refusingLog{hraft.NewInmemStore(), time.Now().Add(time.Minute)}
		l := &metadataLog{store, c.nodes[0].group, nil}
		if err := l.StoreLog(&hraft.Log{Index: 1, Type: hraft.LogCommand}); !errors.Is(err, vfs.ErrNoSpace) {
			t.Errorf("a command: %v", err)
		}
		done := make(chan error, 1)
		go func() { done <- l.StoreLog(&hraft.Log{Index: 1, Type: hraft.LogConfiguration}) }()
		time.Sleep(2 * stallLimit)
		if !c.nodes[0].group.disk.stalled() {
			t.Error("a leader that cannot store a change of members does not fall silent")
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
		if last, err := store.LastIndex(); err != nil || last != 1 {
			t.Errorf("last entry %d, %v; want the change of members", last, err)
		}
	})
}

// A term store that is an older copy lacks the last votes. The replica may have voted in the term
// of the log's last entry, so it must not vote in that term again.
func TestOlderTermStore(t *testing.T) {
	db, err := termstore.Open(filepath.Join(t.TempDir(), "stable.db"), false, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	s := db.Group(GroupID{}.key())
	k := termKeeper{s, t.Context(), slog.New(slog.DiscardHandler)}
	state := func() (got []uint64) {
		term, _ := s.GetUint64(currentTerm)
		voted, _ := s.GetUint64(lastVoteTerm)
		return append(got, term, voted)
	}
	if err := errors.Join(k.begin(0), k.SetUint64(currentTerm, 0)); err != nil || s.Used() { // as at a start
		t.Errorf("a new replica has written to the term store: %t, %v", s.Used(), err)
	}
	if err := errors.Join(k.SetUint64(currentTerm, 5), k.begin(5)); err != nil || !slices.Equal(state(), []uint64{5, 0}) {
		t.Errorf("a store as new as the log: term and vote %d, %v", state(), err)
	}
	if err := k.begin(7); err != nil || !slices.Equal(state(), []uint64{7, 7}) {
		t.Errorf("an older store: term and vote %d, %v", state(), err)
	}
	if candidate, err := s.Get(lastVoteCand); err != nil || len(candidate) == 0 || parseNode(string(candidate)) != NoNode {
		t.Errorf("it counts as having voted for %q, %v", candidate, err)
	}
}
