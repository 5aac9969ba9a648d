package raft

import (
	"context"
	"errors"
	"fmt"
	"time"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/link"
)

var errDirectoryJoins = errors.New("the metadata group has not admitted its data directory yet")

// admitLearner tells a joining replica up to which entry it must catch up to become a full member.
//
// That entry is written after the replica's directory is in this node's roster. So every replica with
// the entry refuses the node's earlier directories. All requests use one session, because another
// session may lead to another directory.
func (g *Group) admitLearner(ctx context.Context, node NodeID, incarnation uint64) error {
	var s *session
	if p := g.host.peer(node); p != nil {
		s = p.current()
	}
	if s == nil {
		return ErrUnreachable
	}
	if err := g.admitDirectory(ctx, s); err != nil {
		return err
	}
	index, term, err := g.proven(ctx)
	if err != nil {
		return err
	}
	request := &memberRequest{op: memberAdmit, group: g.id, incarnation: incarnation, index: uint64(index), term: term}
	_, err = s.request(ctx, link.ClassData, link.FrameCall, wire.Append([]byte{memberService}, request), nil)
	return err
}

// admitDirectory makes sure that this node's roster has the directory at the other end of s. Only the
// metadata group admits a new one.
func (g *Group) admitDirectory(ctx context.Context, s *session) error {
	term, index := g.Leadership().Epoch, g.CommitIndex() // read first: a later admission must get higher ones
	theirs, err := s.rosters.ExchangeRosters(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("exchange rosters: %w", err)
	case theirs.State != directory.Joining:
		return nil
	case g.id != MetadataGroup:
		return errDirectoryJoins
	}
	// A deposed leader must replace no directory: the majority may need it.
	if _, _, err := g.proven(ctx); err != nil {
		return err
	}
	entry := directory.Entry{Term: uint64(term), Index: uint64(index), ID: theirs.ID}
	return g.host.directory.Merge(directory.Entries{s.rosters.PeerNode(): entry})
}

// clusterCheck is how often awaitCluster looks for the cluster's id.
const clusterCheck = 5 * time.Millisecond

// awaitCluster holds an admission back until this node has applied the cluster's id, which is among
// the first entries of the metadata. The directory's entry in the roster needs that id.
func (h *Host) awaitCluster(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	for h.directory.LacksCluster() {
		if !timers.Sleep(ctx, clusterCheck) {
			return fmt.Errorf("node %d has not received the cluster's id yet", h.node)
		}
	}
	return nil
}
