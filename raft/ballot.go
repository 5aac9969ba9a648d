package raft

import (
	"bytes"

	hraft "github.com/hashicorp/raft"
)

// ballot tracks whether a replica takes part in an election, as a candidate or as a voter.
type ballot struct {
	storing moment // set while a term or a vote is written
	voted   moment // when the last vote was stored
}

// busy reports whether the replica stores a term or a vote, or has just voted. A new candidate would
// end that election, or depose its winner. The slower the disk is, the longer this lasts.
func (b *ballot) busy() bool {
	return b.storing.isSet() || b.voted.isSet() && !b.voted.longAgo(campaignStep)
}

// ballotStore is a hraft.StableStore that keeps a ballot up to date. Only the library's main loop
// writes to it.
type ballotStore struct {
	hraft.StableStore
	ballot *ballot
}

// Set implements hraft.StableStore.
func (s ballotStore) Set(key, value []byte) error {
	s.ballot.storing.set()
	defer s.ballot.storing.clear()
	err := s.StableStore.Set(key, value)
	if err == nil && bytes.Equal(key, lastVoteCand) {
		s.ballot.voted.set()
	}
	return err
}

// SetUint64 implements hraft.StableStore.
func (s ballotStore) SetUint64(key []byte, value uint64) error {
	s.ballot.storing.set()
	defer s.ballot.storing.clear()
	return s.StableStore.SetUint64(key, value)
}
