package raft

import (
	"errors"
	"testing"

	"balsa/log"
	"balsa/log/vfs"
)

// A replica that has lost files refuses a shorter log, and is a full member again with its own.
func TestOutdatedReplicaOpensWithAllItsEntries(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	want := c.write("a", 3)
	c.same(want)
	f := c.follower()
	if err := f.group.Outdate(errors.New("a file is away")); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the replica has stopped", func() bool { return f.group.TakenOut() != nil })
	short, _, err := log.Open("log", log.Options{FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	defer short.Close()
	state := log.Checkpoint{State: []byte{1}}
	_, err = f.host.Open(GroupConfig{ID: c.id, Log: short, Checkpoint: state, Machine: &recorder{}})
	if !errors.Is(err, ErrOutdated) {
		t.Errorf("with a shorter log: %v", err)
	}
	f.stop()
	if f.start(); f.group.Joining() {
		t.Error("it has lost its vote")
	}
	c.same(append(want, c.write("b", 3)...))
}

// A copy from an earlier term may be longer than the lost log, and still lack its entries.
func TestOutdatedReplicaRefusesALongerLogOfAnEarlierTerm(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	c.same(c.write("a", 3))
	f := c.follower()
	if err := f.group.Outdate(errors.New("a file was replaced")); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the replica has stopped", func() bool { return f.group.TakenOut() != nil })
	if !f.host.stable.Group(c.id.key()).Has(outdatedKey) {
		t.Error("the replica is not marked as outdated")
	}
	older, _, err := log.Open("log", log.Options{FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	defer older.Close()
	last, epoch := f.group.plog.LastEntry()
	if err := older.Reset(last+10, 100, epoch-1, nil); err != nil {
		t.Fatal(err)
	}
	state := log.Checkpoint{State: []byte{1}}
	_, err = f.host.Open(GroupConfig{ID: c.id, Log: older, Checkpoint: state, Machine: &recorder{}})
	if !errors.Is(err, ErrOutdated) {
		t.Errorf("with an older log: %v", err)
	}
}
