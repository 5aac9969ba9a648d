package raft

import (
	"log/slog"
	"testing"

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
