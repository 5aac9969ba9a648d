package raft

import (
	"errors"
	"path/filepath"
	"testing"

	"balsa/log"
	"balsa/log/vfs"
	"balsa/raft/internal/filetest"
	"balsa/raft/internal/termstore"
)

// forgetStop makes the term store of a stopped node that of a crash.
func (n *testNode) forgetStop() {
	db, err := termstore.Open(filepath.Join(n.dir, StableFile), false, nil)
	noError(n.c.t, err)
	stable := db.Group(n.c.id.key())
	noError(n.c.t, stable.Unset(stopKey), db.Close())
}

func TestOlderCopyOfOneLogIsRefused(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	want := c.write("a", 3)
	c.same(want)
	f := c.follower()
	f.stop()
	older := f.fs.(*vfs.Mem).Crash(1)
	f.start()
	want = append(want, c.write("b", 3)...)
	c.same(want)
	f.stop()

	f.startHost()
	plog, checkpoint, err := log.Open("log", log.Options{FS: older, Config: c.conf})
	noError(t, err)
	defer plog.Close()
	_, err = f.host.Open(GroupConfig{ID: c.id, Log: plog, Checkpoint: checkpoint, Machine: &recorder{}})
	if !errors.Is(err, ErrOutdated) {
		t.Fatalf("with the older copy: %v", err)
	}
	if f.open(); f.group.Joining() {
		t.Error("with its latest files the replica has lost its vote")
	}
	c.same(append(want, c.write("c", 3)...))
}

func TestOlderMetadataFileDoesNotVote(t *testing.T) {
	withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
		c.commitMetadata("first")
		n := c.nodes[0]
		older := filetest.Content(t, n.metadataFile())
		c.commitMetadata("payload")
		c.down(n)
		filetest.Overwrite(t, n.metadataFile(), older)
		c.up(n)
		m := c.metadata[n]
		if s := m.Standing(); !s.Joining || s.LastIndex == 0 { // a recovery may need the entries
			t.Fatalf("the replica is %+v", s)
		}
		eventually(t, "the replica votes", func() bool {
			c.reconcile(c.controller().Group)
			return !m.Joining() && m.Votes()
		})
		c.down(n)
		if c.up(n); c.metadata[n].Joining() {
			t.Error("the rebuilt replica counts as older")
		}
	})
}
