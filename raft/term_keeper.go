package raft

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft/internal/library"
)

var (
	currentTerm  = []byte(library.CurrentTermKey)
	lastVoteTerm = []byte(library.LastVoteTermKey)
	lastVoteCand = []byte(library.LastVoteCandidateKey)
)

// termRetry is the pause between two attempts to store a term.
const termRetry = 500 * time.Millisecond

// termKeeper is a hraft.StableStore for a disk that may fail for a while. If the library cannot
// store a new term, it panics, which would end all replicas of the node. So termKeeper tries until
// it succeeds. The library's main loop is blocked meanwhile, and the replica answers nobody, as if
// its disk had stalled.
type termKeeper struct {
	hraft.StableStore
	ctx    context.Context // ends with the group
	logger *slog.Logger
}

// term returns the stored term. Term 0 is never stored: nobody votes or appends in it, and the write
// would cost each new replica two fsyncs.
func (k termKeeper) term() (uint64, error) {
	term, err := k.GetUint64(currentTerm)
	if err != nil && err.Error() != library.ErrNotFound.Error() {
		return 0, fmt.Errorf("read the term: %w", err)
	}
	return term, nil
}

// begin makes sure before the library starts that the term is not older than last, the term of the
// log's last entry. The library stores the term again when it starts, which then changes nothing.
//
// A term is always stored before entries of that term. If the log has a later one, the term store
// is an older copy and lacks the latest votes. The replica may have voted in the log's last term.
// So begin records a vote for nobody in that term, and the replica cannot vote in it again.
func (k termKeeper) begin(last log.Epoch) error {
	term, err := k.term()
	if err != nil || term >= uint64(last) {
		return err
	}
	k.logger.Warn("the term store is older than the log; this replica will not vote in the log's last term",
		"stored", term, "log", last)
	if err := storeVote(k.StableStore, uint64(last), NoNode); err != nil {
		return err
	}
	if err := k.StableStore.SetUint64(currentTerm, uint64(last)); err != nil {
		return fmt.Errorf("store the term: %w", err)
	}
	return nil
}

// SetUint64 implements hraft.StableStore. It does not write a term that is stored already. While
// the group is closing, it may return nil for a term that it could not store. The replica sends no
// answers any more then, see Group.deliver.
func (k termKeeper) SetUint64(key []byte, value uint64) error {
	if string(key) == string(currentTerm) {
		if stored, err := k.term(); err == nil && stored == value {
			return nil
		}
	}
	err := k.StableStore.SetUint64(key, value)
	if err == nil || string(key) != string(currentTerm) {
		return err
	}
	k.logger.Error("replica is blocked: cannot store its term", "term", value, "err", err)
	for err != nil {
		if !timers.Sleep(k.ctx, termRetry) {
			return nil
		}
		err = k.StableStore.SetUint64(key, value)
	}
	k.logger.Info("replica continues: its term is stored", "term", value)
	return nil
}

// storeVote records durably that the replica has voted for a candidate in a term.
func storeVote(s hraft.StableStore, term uint64, candidate NodeID) error {
	if err := s.SetUint64(lastVoteTerm, term); err != nil {
		return fmt.Errorf("store a vote: %w", err)
	}
	if err := s.Set(lastVoteCand, []byte(candidate.server())); err != nil {
		return fmt.Errorf("store a vote: %w", err)
	}
	return nil
}
