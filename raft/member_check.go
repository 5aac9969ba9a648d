package raft

import (
	"slices"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/invariant"
	"balsa/log"
)

// checkMembersStored ends the process if this replica leads, and the library uses other members
// than the log holds. It is called before a change of members is stored: the library then still has
// the members on which it based the change. It does not rely on memberChangeLost, which is meant to
// prevent that.
func (g *Group) checkMembersStored() {
	if !g.leads() {
		return
	}
	used := g.trans.started.Load().GetConfiguration().Configuration()
	if stored, ok := g.state.storedMembers(); ok && !slices.Equal(used.Servers, stored.Servers) {
		invariant.Check(false, "I10: a change of members of group %s is based on %v, but the log holds %v",
			g.id, used.Servers, stored.Servers)
	}
}

// storedMembers returns the latest configuration in the log, or else that of the position. It reads
// only entries that are not applied yet. It returns false if one of them cannot be read.
func (f *replicaState) storedMembers() (hraft.Configuration, bool) {
	for i := f.plog.LastIndex(); i > log.Index(f.store.applied.Load()); i-- {
		var l hraft.Log
		if err := f.store.GetLog(uint64(i), &l); err != nil {
			return hraft.Configuration{}, false
		}
		if changesMembers(&l) {
			return hraft.DecodeConfiguration(l.Data), true
		}
	}
	return *f.members.Load(), true
}
