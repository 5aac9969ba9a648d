package recovery

import (
	"fmt"
	"testing"

	"balsa/log"
	"balsa/protocol/rules/recoveryplan"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition"
)

func voter(epoch log.Epoch, index log.Index, voters ...raft.NodeID) *partition.Remains {
	return &partition.Remains{
		Standing: raft.Standing{LastEpoch: epoch, LastIndex: index, Voters: voters},
		End:      log.Offset(index),
	}
}

func joiner(epoch log.Epoch, index log.Index, voters ...raft.NodeID) *partition.Remains {
	r := voter(epoch, index, voters...)
	r.Joining = true
	return r
}

func TestGroupsWithAMajorityAreLeftAlone(t *testing.T) {
	for name, c := range map[string]struct {
		left replicas
		want bool
	}{
		"two of three":              {replicas{1: voter(1, 5), 2: voter(1, 9)}, true},
		"one of three":              {replicas{1: voter(1, 5)}, false},
		"one and a joiner":          {replicas{1: voter(1, 5), 2: joiner(1, 5)}, false},
		"one and a damaged one":     {replicas{1: voter(1, 5), 2: {Unreadable: "bad", Damaged: true}}, false},
		"the only voter":            {replicas{1: voter(1, 5, 1)}, true},
		"the longer log has a move": {replicas{1: voter(1, 5), 2: voter(1, 6, 1, 2, 3, 4)}, false},
	} {
		if got := c.left.hasMajority([]raft.NodeID{1, 2, 3}); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestFateOfAPartition(t *testing.T) {
	const goesOn, empty, stranded = recoveryplan.Continue, recoveryplan.Empty, recoveryplan.Stranded
	damaged, busy := &partition.Remains{Unreadable: "bad", Damaged: true}, &partition.Remains{Unreadable: "EMFILE"}
	topic := &metadata.Topic{Partitions: []metadata.Partition{{Replicas: []raft.NodeID{1, 2, 3}}}}
	for name, c := range map[string]struct {
		left     replicas
		mayEmpty bool
		want     recoveryplan.Action
		node     raft.NodeID
	}{
		"the longer log":             {replicas{1: voter(1, 5), 2: voter(1, 9)}, true, goesOn, 2},
		"the later epoch":            {replicas{1: voter(2, 5), 2: voter(1, 9)}, true, goesOn, 1},
		"an image with more":         {replicas{1: voter(1, 5), 2: joiner(1, 9)}, true, goesOn, 2},
		"an image that chose itself": {replicas{1: joiner(7, 5, 1), 2: voter(1, 9)}, true, goesOn, 2},
		"images that chose another":  {replicas{1: joiner(7, 5), 2: voter(1, 9)}, true, goesOn, 2},
		"beside a damaged log":       {replicas{1: damaged, 2: voter(1, 9)}, true, goesOn, 2},
		"beside an unknown log":      {replicas{1: busy, 2: voter(1, 9)}, true, stranded, raft.NoNode},
		"an empty disk":              {replicas{2: joiner(0, 0)}, false, stranded, raft.NoNode},
		"an empty disk, --empty":     {replicas{2: joiner(0, 0)}, true, empty, 2},
		"no replica, --empty":        {replicas{}, true, empty, 4},
	} {
		p := &plan{survey: &survey{reports: map[raft.NodeID]*report{4: {}}}, stranded: map[raft.GroupID]bool{}}
		p.add(topic, raft.GroupID{}, c.left, c.mayEmpty)
		got := p.Partitions[0]
		if got.Action != c.want || got.Node != int32(c.node) || (len(p.revivals) == 0) != (c.want == stranded) {
			t.Errorf("%s: %+v, %+v", name, got, p.revivals)
		}
	}
}

func TestRecordsOfAnotherHistoryAreKept(t *testing.T) {
	wrote := func(r *partition.Remains) *partition.Remains { r.RecordEpoch = r.LastEpoch; return r }
	for name, c := range map[string]struct {
		left replicas
		want string
	}{
		"an older copy":           {replicas{1: wrote(joiner(1, 5)), 2: voter(1, 9)}, "[]"},
		"it has only elected":     {replicas{1: joiner(2, 5), 2: voter(1, 9)}, "[]"},
		"it has taken records":    {replicas{1: wrote(joiner(2, 5)), 2: voter(1, 9)}, "[1]"},
		"it has taken the most":   {replicas{1: wrote(joiner(2, 12)), 2: voter(1, 9)}, "[2]"},
		"a voter that is lagging": {replicas{1: wrote(voter(1, 5)), 2: voter(1, 9)}, "[]"},
	} {
		if got := fmt.Sprint(c.left.forked(c.left.best())); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
