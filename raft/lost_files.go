package raft

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"balsa/log"
	"balsa/raft/internal/termstore"
)

// Outdate stops a replica whose log has lost files. Host.Open returns ErrOutdated until the log has all
// its entries again. The only voter opens with any files that are put back, because nobody could rebuild it.
func (g *Group) Outdate(reason error) error {
	if g.ephemeral != nil {
		return errors.New("an ephemeral replica cannot be rebuilt")
	}
	g.takeOut(fmt.Errorf("%w: %w", ErrOutdated, reason))
	return nil
}

// noteLostFiles stores the last durable entry under outdatedKey, if the replica has stopped because of lost
// files. Files that come back may be older copies. An append may have met the failed log before Outdate was
// called.
func (g *Group) noteLostFiles() {
	if !errors.Is(g.outReason, ErrOutdated) && !errors.Is(g.plog.Failed(), log.ErrCorrupt) {
		return
	}
	if err := g.votes.Set(outdatedKey, entryMark(g.plog, g.plog.DurableIndex())); err != nil {
		g.logger.Error("cannot note that a replica has lost files", "err", err)
	}
}

// markBytes is the size of an entryMark.
const markBytes = 16

// entryMark names an entry by its index and its epoch. The index alone would not do: an older copy may be
// longer, with entries that a later leader has replaced.
func entryMark(plog *log.Log, index log.Index) []byte {
	epoch := plog.PrevEpoch()
	for _, e := range plog.Epochs() {
		if e.Index <= index {
			epoch = e.Epoch
		}
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(index)), uint64(epoch))
}

// isOutdated reports whether a log may lack entries that the replica has acknowledged.
func isOutdated(stable *termstore.Group, plog *log.Log) bool {
	mark, err := stable.Get(outdatedKey)
	if len(mark) != markBytes {
		return err == nil
	}
	return !hasEntry(plog, mark)
}

// hasEntry reports whether a log has the entry of an entryMark.
func hasEntry(plog *log.Log, mark []byte) bool {
	index := log.Index(binary.BigEndian.Uint64(mark))
	return index <= plog.LastIndex() && bytes.Equal(entryMark(plog, index), mark)
}

// checkOutdated returns ErrOutdated if isOutdated.
func checkOutdated(stable *termstore.Group, plog *log.Log) error {
	if err := outdateIfOlder(stable, plog); err != nil {
		return err
	}
	switch {
	case isOutdated(stable, plog):
		return ErrOutdated
	case stable.Has(outdatedKey):
		return stable.Unset(outdatedKey) // a later leader may remove uncommitted entries
	}
	return nil
}

// NeedsLog reports whether this node has taken part in a group, so that an empty log would not do.
func (h *Host) NeedsLog(id GroupID) bool {
	stable := h.stable.Group(id.key())
	return stable.Used() && (!stable.Has(joiningKey) || stable.Has(outdatedKey))
}

// Salvage lets an outdated replica open as a joiner, for Group.Force.
func (h *Host) Salvage(id GroupID) error {
	stable := h.stable.Group(id.key())
	if stable.Has(outdatedKey) && !stable.Has(joiningKey) {
		if err := markJoiners(h.stable, []GroupID{id}, false); err != nil {
			return err
		}
	}
	if stable.Has(stopKey) {
		if err := stable.Unset(stopKey); err != nil {
			return err
		}
	}
	return stable.Unset(outdatedKey)
}
