package raft

import (
	"cmp"
	"context"
	"fmt"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft/internal/directory"
)

// This file has the unsafe operations with which an operator revives groups that have lost their majority
// (docs/internals/adr/0039-recovery.md). Entries that only the lost replicas had are lost.

// Standing is the state of a replica that decides whether it can be elected.
type Standing struct {
	Voters  []NodeID `json:"voters,omitempty"`
	Joining bool     `json:"joining,omitzero"`
	Leads   bool     `json:"leads,omitzero"` // it leads, and hears a majority
	// Incomplete says that the replica has a leader's state, but not yet the entries that lead to it.
	Incomplete bool      `json:"incomplete,omitzero"`
	Term       uint64    `json:"term"`
	LastIndex  log.Index `json:"last_index"`
	LastEpoch  log.Epoch `json:"last_epoch"`
}

// Behind reports whether the replica's log is less up to date than another.
func (s *Standing) Behind(other *Standing) bool { return s.end().behind(other.end()) }

func (s *Standing) end() logEnd { return logEnd{term: uint64(s.LastEpoch), index: uint64(s.LastIndex)} }

// Standing returns that of an open replica.
func (g *Group) Standing() Standing {
	if l := g.Leadership(); g.ephemeral != nil { // it counts as leading, because nothing can replace it
		last, epoch := g.plog.LastEntry()
		return Standing{Voters: g.Voters(), Term: uint64(l.Epoch), Leads: true, LastIndex: last, LastEpoch: epoch}
	}
	s := Standing{Voters: g.Voters(), Joining: g.Joining(), Term: g.raft.CurrentTerm()}
	s.Leads = g.leads() && g.majorityAlive(s.Voters) && g.keepsMajority()
	var applied log.Index
	if g.state != nil {
		g.state.mu.Lock()
		applied = g.state.applied
		g.state.mu.Unlock()
	}
	end := g.logEnd()
	s.LastIndex, s.LastEpoch, s.Incomplete = log.Index(end.index), log.Epoch(end.term), uint64(applied) > end.index
	return s
}

// Standing returns that of a replica whose log is open, but not its group.
func (h *Host) Standing(id GroupID, plog *log.Log, checkpoint log.Checkpoint) (Standing, error) {
	stable := h.stable.Group(id.key())
	s := Standing{Joining: stable.Has(joiningKey) || isOutdated(stable, plog)}
	s.Term, _ = stable.GetUint64(currentTerm) // 0 if there is none
	if s.LastIndex, s.LastEpoch = plog.LastEntry(); checkpoint.State == nil {
		return s, nil
	}
	p, err := decodePosition(checkpoint.State)
	if err != nil {
		return s, err
	}
	state := &replicaState{plog: plog, store: &entryStore{plog: plog}}
	state.setConfig(p.config, p.configIndex)
	state.store.applied.Store(uint64(p.index))
	members, _ := state.storedMembers() // none if the log cannot be read
	for _, m := range members.Servers {
		if m.Suffrage == hraft.Voter {
			s.Voters = append(s.Voters, parseNode(string(m.ID)))
		}
	}
	s.Incomplete = p.machineIndex > s.LastIndex
	return s, nil
}

// versionMargin is the number of no-ops before the command of Force. Other groups may know versions of the
// metadata that this log lacks, and those versions are indexes.
const versionMargin = 1000

// Force makes this replica the only voter of its group, and waits until it leads. All its entries then
// count as committed. It fails if the replica leads a majority, or its log has changed since seen.
//
// term must be later than all terms of the group, and no majority of the former voters may ever elect a
// leader. In the metadata group, command is appended together with the change.
func (g *Group) Force(ctx context.Context, seen Standing, term uint64, command []byte) error {
	if err := checkTerm(term); err != nil {
		return err
	}
	if s := g.joiner.store; s != nil && s.Rebuilding() != nil && seen.LastIndex == 0 {
		return fmt.Errorf("node %d has no metadata to recover from: %w", g.host.node, s.Rebuilding())
	}
	if now := g.Standing(); now.Leads || now.Incomplete || now.end() != seen.end() || now.Term >= term {
		return fmt.Errorf("the replica of group %s on node %d has changed meanwhile", g.id, g.host.node)
	}
	answer, err := g.deliver(hraft.RPC{Command: g.forcedAppend(seen.end(), term, command)})
	if resp, ok := answer.(*hraft.AppendEntriesResponse); err != nil || !ok || !resp.Success {
		return fmt.Errorf("force group %s on node %d: %w", g.id, g.host.node, cmp.Or(err, errNotStored))
	}
	if err := g.admitItself(); err != nil {
		return err
	}
	g.logger.Warn("an operator has made this replica the only voter", "last index", seen.LastIndex, "epoch", term)
	for g.campaignNow(); !g.Leadership().Ready || uint64(g.Leadership().Epoch) < term; {
		if !timers.Sleep(ctx, transferPoll) {
			return fmt.Errorf("wait for the election of group %s: %w", g.id, ctx.Err())
		}
	}
	return nil
}

// forcedAppend returns the request of a leader that does not exist. The library stores its entries as any
// follower's, so the group need not be closed, as it must be for the library's RecoverCluster.
func (g *Group) forcedAppend(after logEnd, term uint64, command []byte) *hraft.AppendEntriesRequest {
	req := &hraft.AppendEntriesRequest{
		RPCHeader: hraft.RPCHeader{ProtocolVersion: hraft.ProtocolVersionMax},
		Term:      term, PrevLogEntry: after.index, PrevLogTerm: after.term,
	}
	add := func(kind hraft.LogType, data []byte) {
		index := after.index + uint64(len(req.Entries)) + 1
		req.Entries = append(req.Entries, &hraft.Log{Index: index, Term: term, Type: kind, Data: data})
	}
	add(hraft.LogConfiguration, hraft.EncodeConfiguration(voterConfiguration([]NodeID{g.host.node})))
	if command != nil {
		for range versionMargin {
			add(hraft.LogNoop, nil)
		}
		add(hraft.LogCommand, command)
	}
	return req
}

// admitItself gives a joiner its vote, because it is the only voter.
func (g *Group) admitItself() error {
	j := &g.joiner
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.joining.Load() {
		return nil
	}
	if g.id == MetadataGroup {
		if err := g.host.directory.Advance(directory.Member); err != nil {
			return err
		}
	}
	return j.end()
}

// Load gives an empty state machine the snapshot and the entries of the replica up to last, whether they
// are committed or not. A node without a majority does not learn which ones are.
func (m *Metadata) Load(machine MetadataMachine, last log.Index) error {
	state, next := newMetadataState(machine, nil), uint64(1)
	snapshots, err := m.store.List()
	if err != nil {
		return fmt.Errorf("list metadata snapshots: %w", err)
	}
	if len(snapshots) > 0 {
		meta, content, err := m.store.Open(snapshots[0].ID)
		if err != nil {
			return fmt.Errorf("open metadata snapshot: %w", err)
		}
		if err := state.Restore(content); err != nil {
			return err
		}
		next = meta.Index + 1
	}
	for ; next <= uint64(last); next++ {
		var entry hraft.Log
		if err := m.store.GetLog(next, &entry); err != nil {
			return fmt.Errorf("read metadata entry %d: %w", next, err)
		}
		if entry.Type == hraft.LogCommand {
			state.Apply(&entry)
		}
	}
	return state.err()
}
