package raft

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/invariant"
	"balsa/log"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/library"
	"balsa/raft/internal/metastore"
	"balsa/raft/internal/termstore"
)

// joiningKey marks a joining replica in the store of terms and votes. Its value is the replica's
// incarnation.
var joiningKey = []byte("Joining")

// errJoining refuses a vote, and a request for one.
var errJoining = errors.New("this replica is joining the group and has no vote yet")

// joiner is the part of a Group that withholds its vote while it joins.
//
// A vote is safe only if the replica remembers two things: which entries it acknowledged, and for
// whom it voted. A replica that starts with nothing has forgotten both. Its node may be new, may
// have lost its disk, or may have held the group before and been removed from it. So the replica
// joins: it neither votes nor starts an election until a leader has admitted it, and it has stored
// everything that was committed before. This holds whatever membership the entries say that it
// receives. docs/internals/adr/0006-membership.md has the proof.
//
// Each start with nothing is a new incarnation, a random number. An admission names the
// incarnation, so it cannot be applied to a later one.
type joiner struct {
	stable *termstore.Group // holds the mark; the metadata group's votes are elsewhere
	// store is that of the metadata group, and nil in other groups.
	store *metastore.Store

	joining atomic.Bool

	mu sync.Mutex // guards the fields below
	// incarnation changes each time the replica starts with nothing. If the replica is not joining,
	// it also changes each time the replica is opened.
	incarnation uint64
	admitted    admission
}

// admission is a leader's commit index that was read after this incarnation of the replica began.
// Everything that an earlier incarnation may have acknowledged is at or before it.
type admission struct {
	index  log.Index
	term   uint64
	leader NodeID
}

// newIncarnation returns a random number other than 0.
func newIncarnation() (uint64, error) {
	var b [8]byte
	if _, err := rand.Read(b[:]); err != nil {
		return 0, fmt.Errorf("generate an incarnation: %w", err)
	}
	return binary.BigEndian.Uint64(b[:]) | 1, nil
}

// load reads the mark of a joining replica.
func (j *joiner) load(stable *termstore.Group) error {
	j.stable = stable
	mark, err := stable.Get(joiningKey)
	if errors.Is(err, library.ErrNotFound) {
		j.incarnation, err = newIncarnation()
		return err
	}
	if err != nil {
		return fmt.Errorf("read the mark of a joining replica: %w", err)
	}
	if len(mark) != 8 {
		return fmt.Errorf("read the mark of a joining replica: it has %d bytes, want 8", len(mark))
	}
	j.incarnation = binary.BigEndian.Uint64(mark)
	j.joining.Store(true)
	return nil
}

// begin makes the replica a joining one, durably.
func (j *joiner) begin() error {
	incarnation, err := newIncarnation()
	if err != nil {
		return err
	}
	if err := j.stable.Set(joiningKey, binary.BigEndian.AppendUint64(nil, incarnation)); err != nil {
		return fmt.Errorf("mark a joining replica: %w", err)
	}
	j.incarnation = incarnation
	j.joining.Store(true)
	return nil
}

// end gives the replica its vote, durably. The caller holds j.mu.
func (j *joiner) end() error {
	if j.store != nil {
		mark := func() error { return j.stable.Set(joiningKey, binary.BigEndian.AppendUint64(nil, j.incarnation)) }
		if err := j.store.Persist(mark); errors.Is(err, fs.ErrClosed) {
			return ErrClosed
		} else if err != nil {
			return err
		}
	}
	if err := j.stable.Unset(joiningKey); err != nil {
		return err
	}
	j.joining.Store(false)
	return nil
}

// admit accepts the first admission by a leader. It fails if the admission is for another
// incarnation.
func (g *Group) admit(incarnation uint64, a admission) error {
	j := &g.joiner
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.joining.Load() {
		return nil
	}
	if incarnation != j.incarnation {
		return fmt.Errorf("the admission is for incarnation %016x of the replica, but this is %016x", incarnation, j.incarnation)
	}
	if g.id == MetadataGroup {
		if err := g.host.directory.Admit(a.term, uint64(a.index)); err != nil {
			return err
		}
	}
	if j.admitted.index == 0 {
		j.admitted = a
	}
	return nil
}

// votingGuard is a group's hraft.StableStore. While the replica joins, it refuses to store a vote.
// The library then neither grants a vote nor starts an election.
type votingGuard struct {
	hraft.StableStore
	joiner *joiner
	stamps *directory.Keeper // learns of votes
}

// Set implements hraft.StableStore.
func (v votingGuard) Set(key, value []byte) error {
	if string(key) == string(lastVoteCand) && v.joiner.joining.Load() {
		return errJoining
	}
	defer v.stamps.NoteWrite()
	return v.StableStore.Set(key, value)
}

// SetUint64 implements hraft.StableStore.
func (v votingGuard) SetUint64(key []byte, value uint64) error {
	if string(key) == string(lastVoteTerm) && v.joiner.joining.Load() {
		return errJoining
	}
	return v.StableStore.SetUint64(key, value)
}

// checkVote ends the process if an answer of the library is the vote of a joining replica. An open
// replica never begins to join, so it was joining when it voted.
func (g *Group) checkVote(answer any) {
	if vote, ok := answer.(*hraft.RequestVoteResponse); ok && vote.Granted && g.Joining() {
		invariant.Check(false, "I7: the joining replica of group %s has voted in term %d", g.id, vote.Term)
	}
}

// finishJoining gives the replica its vote once it has applied and synced everything up to its
// admission. An earlier incarnation may have voted in the term of the leader that admitted it. So
// this one records a vote for that leader, and cannot vote for another in that term.
func (g *Group) finishJoining() error {
	j := &g.joiner
	j.mu.Lock()
	defer j.mu.Unlock()
	a := j.admitted
	if !j.joining.Load() || a.index == 0 || g.raft.AppliedIndex() < uint64(a.index) {
		return nil
	}
	if g.plog != nil {
		if err := g.plog.Sync(); err != nil {
			return fmt.Errorf("join group %s: %w", g.id, err)
		}
	}
	if err := storeVote(g.votes, a.term, a.leader); err != nil {
		return fmt.Errorf("join group %s: %w", g.id, err)
	}
	if err := j.end(); err != nil {
		return fmt.Errorf("join group %s: %w", g.id, err)
	}
	g.logger.Info("joined the group", "admitted by", a.leader, "epoch", a.term, "index", a.index)
	return nil
}

// Incarnation returns a number that changes whenever the replica starts with nothing. If the
// replica is not joining, the number also changes each time it is opened.
func (g *Group) Incarnation() uint64 {
	g.joiner.mu.Lock()
	defer g.joiner.mu.Unlock()
	return g.joiner.incarnation
}

// Joining reports whether the replica started with nothing and has no vote yet.
func (g *Group) Joining() bool { return g.joiner.joining.Load() }

// Repairer rebuilds replicas of this node that cannot be opened. Its methods may be called
// concurrently.
type Repairer interface {
	// Damaged reports whether a replica is set aside because it could not be opened. occurrence
	// identifies the damage. It is 0 if a rebuild would not help.
	Damaged(id GroupID) (occurrence uint64, aside bool)
	// Rebuild deletes a replica's data and lets the replica join its group again. For a replica
	// that is set aside, occurrence must be the value that Damaged returned. For an open one it
	// must be its Incarnation.
	Rebuild(ctx context.Context, id GroupID, occurrence uint64) error
}

// SetRepairer sets the Repairer of this node.
func (h *Host) SetRepairer(r Repairer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.repairer = r
}
