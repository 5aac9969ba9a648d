package raft

import (
	"bytes"
	"encoding/binary"

	"balsa/log"
	"balsa/raft/internal/termstore"
)

// An operator may put back an older copy of one replica's files, which leaves the stamp of their folder as
// it is. Operators stop the node first. So a replica that closes notes its last applied entry in the term
// store. That entry is committed, so no later log of the replica lacks it.

// stopKey has that note: an entryMark, or in the metadata group an index.
var stopKey = []byte("Stopped")

// noteStop writes the note. The only voter needs none, because nobody could rebuild it.
func (g *Group) noteStop(voters int) error {
	if voters < 2 || g.Joining() {
		return nil
	}
	var mark []byte
	if g.plog == nil {
		mark = binary.BigEndian.AppendUint64(nil, min(g.raft.AppliedIndex(), g.raft.LastIndex()))
	} else {
		g.checkpoint.mu.Lock()
		mark = entryMark(g.plog, min(g.checkpoint.index, g.plog.DurableIndex()))
		g.checkpoint.mu.Unlock()
	}
	if before, _ := g.joiner.stable.Get(stopKey); bytes.Equal(before, mark) || binary.BigEndian.Uint64(mark) == 0 {
		return nil
	}
	return g.joiner.stable.Set(stopKey, mark)
}

// outdateIfOlder marks a replica as outdated if its log lacks the entry of its last stop.
func outdateIfOlder(stable *termstore.Group, plog *log.Log) error {
	mark, _ := stable.Get(stopKey)
	if len(mark) != markBytes || stable.Has(outdatedKey) {
		return nil
	}
	if trimmed := log.Index(binary.BigEndian.Uint64(mark)) < plog.FirstIndex(); trimmed || hasEntry(plog, mark) {
		return nil
	}
	return stable.Set(outdatedKey, mark)
}

// checkStop makes the metadata's replica a joiner if it ends before the entry of its last stop. It then has no
// vote, but a recovery can still use it. The note is deleted, because a recovery may shorten the log.
func (m *Metadata) checkStop(last uint64) error {
	stopped, _ := m.joiner.stable.GetUint64(stopKey)
	switch {
	case stopped == 0:
		return nil
	case m.Joining(), len(m.host.OlderFolders()) > 0: // it has no vote anyway
	case last == 0: // the files are missing, and the operator may put back an older copy
		return nil
	case last < stopped:
		m.logger.Warn("the metadata is an older copy, so this node has no vote on it until it has caught up",
			"file", m.store.Path(), "last index", last, "index at the last stop", stopped)
		if err := m.joiner.begin(); err != nil {
			return err
		}
	}
	return m.joiner.stable.Unset(stopKey)
}
