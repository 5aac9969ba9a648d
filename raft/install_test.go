package raft

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
)

// ship sends a follower the position at the leader's log start, as the library does for a follower
// that is behind it.
func ship(t *testing.T, from, to *testNode, term uint64) hraft.InstallSnapshotResponse {
	t.Helper()
	p, body, err := from.group.snaps.install()
	if err != nil {
		t.Fatal(err)
	}
	req := &hraft.InstallSnapshotRequest{
		RPCHeader: rpcHeader(from.id), SnapshotVersion: hraft.SnapshotVersionMax, Term: term, Size: int64(len(body)),
		LastLogIndex: uint64(p.index), LastLogTerm: uint64(p.term),
		Configuration: hraft.EncodeConfiguration(p.config), ConfigurationIndex: p.configIndex,
	}
	var resp hraft.InstallSnapshotResponse
	if err := from.group.trans.InstallSnapshot(hraft.ServerID(to.id.server()), "", req, &resp, bytes.NewReader(body)); err != nil {
		t.Fatal(err)
	}
	return resp
}

func TestNoPositionIsSentBetweenAResetAndItsRestore(t *testing.T) {
	leads := false
	entries := newEntryStore(t, vfs.NewMem(), &leads)
	if err := entries.plog.Reset(39, 14, 1, []byte("state")); err != nil {
		t.Fatal(err)
	}
	entries.handled = func() log.Index { return 0 }
	s := &snapshotStore{plog: entries.plog, state: &replicaState{plog: entries.plog, store: entries, machine: &recorder{}}}
	s.started.Store(true)
	if list, err := s.List(); !errors.Is(err, errRestoring) {
		t.Errorf("List returns %v, %v", list, err)
	}
}

// A replica must not be reset to the leader's log start if it has the entries after it. The library
// may try that, because its replicator may not know yet which entries the follower has
// acknowledged.
func TestShippedPositionTakesNothingAway(t *testing.T) {
	conf := everyAppend
	conf.SegmentBytes = 300
	c := newTestCluster(t, 3, conf)
	want := c.write("a", 12)
	c.same(want)
	leader, follower := c.leader(), c.follower()
	term := leader.group.raft.CurrentTerm()
	leader.group.SetLogStart(leader.plog.NextOffset())
	if err := leader.group.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	last := follower.plog.LastIndex()
	if first := leader.plog.FirstIndex(); first <= 1 || first > last {
		t.Fatalf("the leader's log begins at entry %d, the follower's ends at %d", first, last)
	}
	if resp := ship(t, leader, follower, term); !resp.Success || resp.Term != term {
		t.Errorf("a replica that has everything answers %+v in term %d", resp, term)
	}
	if resp := ship(t, leader, follower, term-1); resp.Success || resp.Term != term {
		t.Errorf("a former leader is answered %+v in term %d", resp, term)
	}
	// The follower may also catch up while the position is on its way.
	if p, _, err := leader.group.snaps.install(); err != nil || !errors.Is(follower.group.resetTo(p), errHeld) {
		t.Error("a late position is taken")
	}
	if now := follower.plog.LastIndex(); now != last {
		t.Errorf("the follower acknowledged entries up to %d, its log ends at %d now", last, now)
	}
	if _, values := follower.content(); !slices.Equal(values, want) {
		t.Errorf("the follower has %v", values)
	}
}

// A follower may have trimmed more of its log than the leader. If the leader does not know how much
// the follower has acknowledged, it sends trimmed entries again. The follower must accept them.
func TestEntriesThatWereTrimmedHereFit(t *testing.T) {
	conf := everyAppend
	conf.SegmentBytes = 300
	c := newTestCluster(t, 3, conf)
	var want []string
	for i := range 10 {
		// A follower stores all entries of one request in the same segment. To get several segments
		// it must not fall behind.
		want = append(want, c.write(fmt.Sprint("a", i), 3)...)
		c.same(want)
	}
	leader, follower := c.leader(), c.follower()
	follower.group.SetLogStart(follower.plog.NextOffset())
	if err := follower.group.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	if first := follower.plog.FirstIndex(); first <= 20 {
		t.Fatalf("the follower has deleted only what is before entry %d", first)
	}
	first, last := follower.plog.FirstIndex(), follower.plog.LastIndex()
	for _, run := range [][2]log.Index{{3, 5}, {3, first - 1}, {3, first}, {3, last}, {first - 1, last}, {first, last}, {2, 1}} {
		var entries []*hraft.Log
		for i := run[0] - 1; i <= run[1]; i++ {
			l := &hraft.Log{}
			if err := leader.group.state.store.GetLog(uint64(i), l); err != nil {
				t.Fatal(err)
			}
			entries = append(entries, l)
		}
		var resp hraft.AppendEntriesResponse
		err := leader.group.trans.AppendEntries(hraft.ServerID(follower.id.server()), "", &hraft.AppendEntriesRequest{
			RPCHeader: rpcHeader(leader.id), Term: leader.group.raft.CurrentTerm(),
			PrevLogEntry: entries[0].Index, PrevLogTerm: entries[0].Term, Entries: entries[1:],
		}, &resp)
		if err != nil || !resp.Success {
			t.Errorf("entries %d to %d: %+v, %v", run[0], run[1], resp, err)
		}
	}
}

// A follower that cannot store entries must not look like one whose log differs. Otherwise the
// leader would go back to its log start, and reset the follower.
func TestEntriesThatCouldNotBeStoredAreSentAgain(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	c.same(c.write("a", 3))
	leader, full := c.leader(), c.follower()
	full.space.Store(uint32(SpaceCritical))
	send := func(first log.Index) (resp hraft.AppendEntriesResponse, err error) {
		var before, next hraft.Log
		for l, i := range map[*hraft.Log]log.Index{&before: first - 1, &next: first} {
			if err := leader.group.state.store.GetLog(uint64(i), l); err != nil {
				t.Fatal(err)
			}
		}
		err = leader.group.trans.AppendEntries(hraft.ServerID(full.id.server()), "", &hraft.AppendEntriesRequest{
			RPCHeader: rpcHeader(leader.id), Term: leader.group.raft.CurrentTerm(),
			PrevLogEntry: before.Index, PrevLogTerm: before.Term, Entries: []*hraft.Log{&next},
		}, &resp)
		return resp, err
	}
	if resp, err := send(leader.plog.LastIndex()); err != nil || !resp.Success {
		t.Errorf("what it has is answered %+v, %v", resp, err)
	}
	if err := leader.group.Propose(batch.KindData, oneRecord("b")).Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	last := leader.plog.LastIndex()
	if resp, err := send(last); err == nil {
		t.Errorf("what could not be stored is answered %+v", resp)
	}
	full.space.Store(uint32(SpaceAmple))
	if resp, err := send(last); err != nil || !resp.Success {
		t.Errorf("with room again: %+v, %v", resp, err)
	}
}

func TestSamePositionIsRepeatedAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, quick)
		defer c.stop()
		c.same(c.write("a", 3))
		leader, follower, began := c.leader(), c.follower(), time.Now()
		for i := range 3 {
			ship(t, leader, follower, leader.group.raft.CurrentTerm())
			if took := time.Since(began); took != time.Duration(i)*positionPause {
				t.Errorf("position %d is sent after %v", i+1, took)
			}
		}
	})
}

// A replica may be closed after its log was reset, and before the library restores its state.
func TestCloseDuringAReset(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	c.same(c.write("a", 3))
	follower := c.follower()
	p := follower.group.state.capture()
	p.index, p.baseOffset, p.term = p.index+100, 100, follower.plog.LastEpoch()
	if err := follower.group.resetTo(p); err != nil {
		t.Fatal(err)
	}
	if err := follower.group.Close(); err != nil {
		t.Error(err)
	}
}
