package raft

import (
	"bytes"
	"encoding/binary"

	"balsa/internal/boltfile"
	"balsa/log"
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
func outdateIfOlder(stable *stableStore, plog *log.Log) error {
	mark, _ := stable.Get(stopKey)
	if len(mark) != markBytes || stable.has(outdatedKey) {
		return nil
	}
	if trimmed := log.Index(binary.BigEndian.Uint64(mark)) < plog.FirstIndex(); trimmed || hasEntry(plog, mark) {
		return nil
	}
	return stable.Set(outdatedKey, mark)
}

// checkStop returns boltfile.ErrDamaged if the metadata ends before the entry of its last stop. Otherwise it
// deletes the note, because a recovery may give the replica a shorter log.
func (m *Metadata) checkStop(stored *storedMetadata) error {
	stopped, err := m.joiner.stable.GetUint64(stopKey)
	if err != nil {
		return nil //nolint:nilerr // there is no note
	}
	var last uint64
	if stored.snapshot != nil {
		last = stored.snapshot.Index
	}
	if n := len(stored.entries); n > 0 {
		last = max(last, stored.entries[n-1].Index)
	}
	if last == 0 { // the files may still come back
		return nil
	}
	// A node with an older folder is refused as a whole, and a recovery may need its metadata.
	if last < stopped && !m.Joining() && len(m.host.OlderFolders()) == 0 {
		return describeFile(m.store.file.Path, boltfile.Damagef("it is an older copy, without entry %d", stopped))
	}
	return m.joiner.stable.unset(stopKey)
}
