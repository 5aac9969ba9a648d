package server

import (
	"testing"

	"balsa/raft"
	"balsa/server/config"
)

func TestFollowersThatServeLearnCommitsSoon(t *testing.T) {
	c := config.Default()
	if got := raftTiming(&c); got != (raft.Timing{}) {
		t.Errorf("without reads from followers: %+v", got)
	}
	c.ReplicaSelector = config.RackAwareReplicaSelector
	if got := raftTiming(&c).Commit; got <= 0 || got > followerReadCommit {
		t.Errorf("a follower learns of a commit after %v", got)
	}
}
