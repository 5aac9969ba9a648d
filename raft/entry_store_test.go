package raft

import (
	"log/slog"
	"testing"

	hraft "github.com/hashicorp/raft"

	"balsa/log"
	"balsa/log/vfs"
)

// newEntryStore returns the store of an empty log. Its replica leads while *leads is true.
func newEntryStore(t *testing.T, fs vfs.FS, leads *bool) *entryStore {
	t.Helper()
	plog, _, err := log.Open("log", log.Options{FS: fs, Syncer: NewSyncer(1), Config: everyAppend})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := plog.Close(); err != nil {
			t.Error(err)
		}
	})
	failed := func(err error) { t.Error(err) }
	disk := &diskState{}
	return &entryStore{
		plog: plog, disk: disk, failed: failed, leadsOthers: func() bool { return *leads }, parallel: newParallelSync(plog, disk, failed),
		space: func() Space { return SpaceAmple }, logger: slog.New(slog.DiscardHandler),
	}
}

// The library looks at the oldest entry of each partition that the node leads, every ten seconds.
// That must not need the files of thousands of idle partitions.
func TestOldestEntryNeedsNoFile(t *testing.T) {
	fs, leads := vfs.NewFault(vfs.NewMem(), nil), false
	s := newEntryStore(t, fs, &leads)
	for i := range uint64(3000) { // more than the log remembers of its end
		if err := s.StoreLog(&hraft.Log{Index: i + 1, Term: 7, Type: hraft.LogNoop}); err != nil {
			t.Fatal(err)
		}
	}
	s.applied.Store(3000)
	for look, mustRead := range []bool{true, false} {
		fs.Reset(nil)
		var l hraft.Log
		if err := s.GetLog(1, &l); err != nil || l.Index != 1 || l.Term != 7 || l.Type != hraft.LogNoop {
			t.Errorf("entry 1 is %+v, %v", l, err)
		}
		if reads := fs.Count(vfs.OpRead).Ops; (reads > 0) != mustRead {
			t.Errorf("look %d at the oldest entry reads the disk %d times", look+1, reads)
		}
	}
}

// Another leader may replace the oldest entry while it is being read. The replaced entry must not be
// remembered as the committed one.
func TestOldestEntryIsReplaced(t *testing.T) {
	fs, leads := vfs.NewFault(vfs.NewMem(), nil), false
	s := newEntryStore(t, fs, &leads)
	store := func(term uint64) {
		if err := s.StoreLog(&hraft.Log{Index: 1, Term: term, Type: hraft.LogConfiguration, Data: []byte("members")}); err != nil {
			t.Error(err)
		}
	}
	store(1)
	fs.SetRule(func(op vfs.Op) vfs.Verdict {
		if op.Kind == vfs.OpRead {
			fs.SetRule(nil)
			if err := s.DeleteRange(1, 1); err != nil {
				t.Error(err)
			}
			store(2)
			s.applied.Store(1)
		}
		return vfs.Verdict{}
	})
	var l hraft.Log
	for range 2 {
		if err := s.GetLog(1, &l); err != nil {
			t.Fatal(err)
		}
	}
	if l.Term != 2 {
		t.Errorf("the entry has term %d", l.Term)
	}
}
