package raft

import (
	"slices"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/timers"
	"balsa/raft/internal/directory"
)

// metadataLog is the log of the metadata group. It records how the disk handles appends, so that a
// leader whose disk stalls or refuses them makes way for another.
type metadataLog struct {
	hraft.LogStore
	group *Group
	// trimmer counts the stored bytes. It may be nil.
	trimmer *trimmer
}

// StoreLog implements hraft.LogStore.
func (m *metadataLog) StoreLog(l *hraft.Log) error { return m.StoreLogs([]*hraft.Log{l}) }

// StoreLogs implements hraft.LogStore.
//
// The library of a leader uses a change of members even if it could not store it, and would base
// the next change on it. Majorities before and after two changes need not overlap, so there could
// be two leaders. Therefore a change is stored again until that succeeds. The library's main loop
// waits meanwhile, as if the disk had stalled.
func (m *metadataLog) StoreLogs(logs []*hraft.Log) error {
	g := m.group
	g.trans.idle.storing(logs[len(logs)-1].Index)
	g.disk.appending.set()
	defer g.disk.appending.clear()
	if g.Joining() { // a replica with damaged files writes nothing to its folder
		defer g.host.directory.NoteWrite()
	} else {
		defer g.host.directory.NoteEntry(directory.Metadata)
	}
	err := m.LogStore.StoreLogs(logs)
	if err == nil {
		g.trans.stored.set(logs[len(logs)-1].Index)
		m.trimmer.stored(logs)
		return nil
	}
	g.appendRefused()
	if !g.leads() || !slices.ContainsFunc(logs, changesMembers) {
		return err
	}
	g.logger.Error("metadata replica is blocked: cannot store a change of members", "err", err)
	for err != nil {
		if !timers.Sleep(g.trans.ctx, termRetry) {
			return err
		}
		err = m.LogStore.StoreLogs(logs)
	}
	g.trans.stored.set(logs[len(logs)-1].Index)
	g.logger.Info("metadata replica continues: the change of members is stored")
	return nil
}
