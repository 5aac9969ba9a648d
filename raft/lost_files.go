package raft

import (
	"errors"
	"fmt"

	"balsa/log"
)

// storedUpToKey has the last durable entry of a replica that has lost files. Files that come back may be
// copies, which lack the entries that were written to the deleted originals.
var storedUpToKey = []byte("StoredUpTo")

// Outdate stops a replica whose log has lost files. Host.Open returns ErrOutdated until the log has all
// its entries again. The only voter opens with any files that are put back, because nobody could rebuild it.
func (g *Group) Outdate(reason error) error {
	if g.ephemeral != nil {
		return errors.New("an ephemeral replica cannot be rebuilt")
	}
	g.takeOut(fmt.Errorf("%w: %w", ErrOutdated, reason))
	return nil
}

// noteLostFiles stores how far the log went, if the replica has stopped because of lost files. An append
// may have met the failed log before Outdate was called.
func (g *Group) noteLostFiles() {
	if !errors.Is(g.outReason, ErrOutdated) && !errors.Is(g.plog.Failed(), log.ErrCorrupt) {
		return
	}
	if err := g.votes.SetUint64(storedUpToKey, uint64(g.plog.DurableIndex())); err != nil {
		g.logger.Error("cannot note that a replica has lost files", "err", err)
	}
}

// lacksStored reports whether a log ends before the entries that it had when it lost files.
func lacksStored(stable *stableStore, plog *log.Log) bool {
	stored, _ := stable.GetUint64(storedUpToKey) // 0 if there is none
	return uint64(plog.LastIndex()) < stored
}

// checkOutdated returns ErrOutdated if a log may lack entries that the replica has acknowledged.
func checkOutdated(stable *stableStore, plog *log.Log) error {
	switch {
	case stable.has(outdatedKey) || lacksStored(stable, plog):
		return ErrOutdated
	case stable.has(storedUpToKey):
		return stable.unset(storedUpToKey) // a later leader may remove uncommitted entries
	}
	return nil
}

// NeedsLog reports whether this node has taken part in a group, so that an empty log would not do.
func (h *Host) NeedsLog(id GroupID) bool {
	stable, err := h.stable.group(id)
	return err != nil || stable.used() && (!stable.has(joiningKey) || stable.has(outdatedKey))
}

// Salvage lets an outdated replica open as a joiner, for Group.Force.
func (h *Host) Salvage(id GroupID) error {
	stable, err := h.stable.group(id)
	if err != nil {
		return err
	}
	if stable.has(storedUpToKey) {
		if err := h.stable.markJoiners([]GroupID{id}, false); err != nil {
			return err
		}
	}
	return errors.Join(stable.unset(storedUpToKey), stable.unset(outdatedKey))
}
