package raft

import (
	"errors"
	"sync"
	"sync/atomic"

	hraft "github.com/hashicorp/raft"
)

const (
	// trimBytes is how much the metadata log may grow before a snapshot replaces it.
	trimBytes = 64 << 20
	// trimKeeps is the number of entries that stay then. A follower that lacks more gets the
	// snapshot.
	trimKeeps = 4
)

// trimmer bounds the metadata log in bytes. The library counts only entries, and keeps 10,240 of
// them. A client that sets and removes large configs could so fill the disk, and the address space
// into which the log is mapped.
type trimmer struct {
	group   *Group
	bytes   atomic.Int64 // stored since the last trim began
	busy    atomic.Bool
	running sync.WaitGroup // the goroutine of trim; it ends when the library is shut down
}

// stored counts entries, and starts a trim if one is due. t may be nil.
func (t *trimmer) stored(logs []*hraft.Log) {
	if t == nil {
		return
	}
	for _, l := range logs {
		t.bytes.Add(int64(len(l.Data)))
	}
	r := t.group.trans.started.Load()
	if r == nil || t.bytes.Load() < trimBytes || !t.busy.CompareAndSwap(false, true) {
		return
	}
	t.bytes.Store(0)
	t.running.Go(func() {
		defer t.busy.Store(false)
		if err := trim(r); err != nil && !errors.Is(err, hraft.ErrRaftShutdown) {
			t.group.logger.Warn("could not shorten the metadata log", "err", err)
		}
	})
}

func trim(r *hraft.Raft) error {
	usual := r.ReloadableConfig()
	short := usual
	short.TrailingLogs = trimKeeps
	if err := r.ReloadConfig(short); err != nil {
		return err
	}
	return errors.Join(r.Snapshot().Error(), r.ReloadConfig(usual))
}
