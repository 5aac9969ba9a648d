package operator

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestProblemsOfVoters(t *testing.T) {
	for _, c := range []struct {
		voters Voters
		nodes  []int32
		want   []string
	}{
		{nil, []int32{1, 2, 3}, nil},
		{Voters{1}, []int32{1, 2}, nil},
		{Voters{1, 2, 3}, []int32{1, 2, 3, 4}, nil},
		{Voters{1, 2, 3, 4}, []int32{1, 2, 3, 4}, nil},
		{Voters{1, 2, 3, 4, 5}, []int32{1, 2, 3, 4, 5, 6, 7}, nil},
		{Voters{1, 2, 3, 4}, []int32{1, 2, 4}, []string{"node 3 is not in the cluster"}},
		{Voters{1, 3}, []int32{1, 2, 3, 4}, []string{"node 2 has no vote"}},
		{Voters{1}, []int32{1, 2, 3}, []string{"node 2 has no vote", "node 3 has no vote"}},
	} {
		got := c.voters.problems(c.nodes)
		same := len(got) == len(c.want)
		for i := 0; same && i < len(got); i++ {
			same = strings.HasPrefix(got[i], c.want[i])
		}
		if !same {
			t.Errorf("voters %v, nodes %v: %q, want %q", c.voters, c.nodes, got, c.want)
		}
	}
}

func TestVotersThatAreBehind(t *testing.T) {
	const now = 100_000
	q := &quorum{HighWatermark: 9, CurrentVoters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
		{ReplicaID: 1, LogEndOffset: 9, LastCaughtUpTimestamp: now},
		{ReplicaID: 2, LogEndOffset: 8, LastCaughtUpTimestamp: now - maxLag.Milliseconds()},
		{ReplicaID: 3, LogEndOffset: 8, LastCaughtUpTimestamp: now - maxLag.Milliseconds() - 1},
		{ReplicaID: 4, LogEndOffset: 9, LastCaughtUpTimestamp: 1},
	}}
	if got := q.behind(); len(got) != 1 || got[0] != 3 {
		t.Errorf("behind: %v", got)
	}
}

func TestKafkaHasNoVoters(t *testing.T) {
	if voters, err := newKafka(t).Voters(t.Context()); voters != nil || err != nil {
		t.Error(voters, err)
	}
}
