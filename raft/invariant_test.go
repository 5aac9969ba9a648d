package raft

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/histogram"
	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
)

// wantBroken fails unless f ends with a broken invariant.
func wantBroken(t *testing.T, name string, f func()) {
	t.Helper()
	defer func() {
		t.Helper()
		if text, _ := recover().(string); !strings.HasPrefix(text, "invariant broken: "+name) {
			t.Errorf("the panic is %q, want one about %s", text, name)
		}
	}()
	f()
}

// committed is the future of an entry that the library reports as committed.
type committed uint64

func (committed) Error() error    { return nil }
func (c committed) Index() uint64 { return uint64(c) }

func TestSuccessWithoutFsyncEndsTheProcess(t *testing.T) {
	leads := true
	s := newEntryStore(t, vfs.NewMem(), &leads)
	if err := s.plog.Append([]batch.Batch{batch.Internal(batch.KindNoop, nil)}, []log.Epoch{1}, log.FlushByCaller); err != nil {
		t.Fatal(err)
	}
	complete := func() {
		c := completer{store: s, times: &histogram.Histogram{}, release: func(int64) {}}
		c.queue = []*Proposal{{future: committed(1), done: make(chan struct{})}}
		c.run()
	}
	wantBroken(t, "I2", complete)
	s.lazy.Store(1) // the topic leaves flushing to the operating system
	complete()
}

func TestAppendToFailedLogEndsTheProcess(t *testing.T) {
	wantBroken(t, "I6", func() { checkNotFailed(log.ErrFailed) })
}

func TestPositionAheadOfTheStateEndsTheProcess(t *testing.T) {
	leads := false
	s := newEntryStore(t, vfs.NewMem(), &leads)
	l := &hraft.Log{Index: 1, Term: 1, Type: hraft.LogCommand, Extensions: []byte{byte(batch.KindShare)}}
	if err := s.StoreLog(l); err != nil {
		t.Fatal(err)
	}
	f := &replicaState{plog: s.plog, store: s, machine: &recorder{}, applied: 1}
	f.ApplyBatch([]*hraft.Log{l}) // a leader's state covers the entry, but the position does not
	wantBroken(t, "I5", func() { f.ApplyBatch([]*hraft.Log{l}) })
}

func TestJoiningReplicaHasNoVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, Timing{})
		defer c.stop()
		n := c.leader()
		g := n.host.newGroup(GroupID{Partition: 77}, &recorder{})
		g.trans = newGroupTransport(n.host, g.id, nil, nil, &g.disk)
		g.raft = n.group.raft // it is only read
		defer g.trans.cancel()
		n.host.mu.Lock()
		n.host.groups[g.id], n.host.listed = g, nil
		n.host.mu.Unlock()
		defer func() {
			n.host.mu.Lock()
			defer n.host.mu.Unlock()
			delete(n.host.groups, g.id)
			n.host.listed = nil
		}()
		ask := func(request any) error {
			_, err := (&inbound{host: n.host}).deliver(context.Background(), g.id, hraft.RPC{Command: request})
			return err
		}
		go func() { // a library that votes in spite of the guards
			rpc := <-g.trans.requests
			g.joiner.joining.Store(true)
			rpc.Respond(&hraft.RequestVoteResponse{Granted: true}, nil)
		}()
		wantBroken(t, "I7", func() { _ = ask(&hraft.RequestVoteRequest{}) })
		for _, request := range []any{&hraft.RequestVoteRequest{}, &hraft.TimeoutNowRequest{}} {
			if err := ask(request); !errors.Is(err, errJoining) {
				t.Errorf("%T: %v", request, err)
			}
		}
	})
}

func TestChangeOfUnstoredMembersEndsTheProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, faults := newBubbleCluster(t, 1, everyAppend, quick)
		defer c.stop()
		g := c.leader().group
		store := g.state.store
		store.memberChangeLost = nil // the guard that keeps the invariant
		if err := g.addLearner(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
		g.checkMembersStored()
		faults[0].Inject(vfs.Fail(vfs.OpWrite).On("*.log").With(vfs.ErrNoSpace))
		if g.addLearner(t.Context(), 3) == nil {
			t.Fatal("a full disk takes a change of members")
		}
		faults[0].SetRule(nil)
		time.Sleep(2 * refusalRest)
		c.write("a", 1)
		next := &hraft.Log{Index: uint64(g.plog.LastIndex()) + 1, Term: g.raft.CurrentTerm(), Type: hraft.LogConfiguration}
		wantBroken(t, "I10", func() { _ = store.StoreLog(next) })
	})
}

func TestStoredMembersNeedNotBeApplied(t *testing.T) {
	leads := false
	s := newEntryStore(t, vfs.NewMem(), &leads)
	f := &replicaState{plog: s.plog, store: s}
	f.setConfig(voterConfiguration([]NodeID{1}), 1)
	change := hraft.EncodeConfiguration(voterConfiguration([]NodeID{1, 2}))
	for i, l := range []*hraft.Log{{Type: hraft.LogNoop}, {Type: hraft.LogConfiguration, Data: change}, {Type: hraft.LogNoop}} {
		l.Index, l.Term = uint64(i+1), 1
		if err := s.StoreLog(l); err != nil {
			t.Fatal(err)
		}
		if c, ok := f.storedMembers(); !ok || len(c.Servers) != min(i+1, 2) {
			t.Errorf("after entry %d the members are %v, %v", l.Index, c, ok)
		}
	}
}
