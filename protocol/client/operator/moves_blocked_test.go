package operator

import (
	"slices"
	"testing"
)

func TestBlockedMoves(t *testing.T) {
	for name, c := range map[string]struct{ former, alive, want []int32 }{
		"all are up":                {[]int32{1, 2, 3}, []int32{1, 2, 3, 4}, nil},
		"one of three leaves, down": {[]int32{1, 2, 3}, []int32{2, 3, 4}, nil},
		"one of two leaves, down":   {[]int32{1, 2}, []int32{2, 4}, []int32{1}},
		"the only replica is down":  {[]int32{1}, []int32{4}, []int32{1}},
		"the new replica is down":   {[]int32{1, 2, 3}, []int32{1, 2, 3}, []int32{4}},
		"two of three are down":     {[]int32{1, 2, 3}, []int32{3, 4}, []int32{1, 2}},
	} {
		move := Moving{Replicas: append(c.former, 4), Adding: []int32{4}, Removing: []int32{1}}
		got := Moves{{"scans", 0}: move}.blocked(c.alive, nil)
		if !slices.Equal(got.Nodes, c.want) || len(got.Partitions) != min(len(c.want), 1) {
			t.Errorf("%s: %+v, want the nodes %v", name, got, c.want)
		}
		if got.Leaderless != slices.Contains(c.want, 1) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestFullDiskBlocksOnlyMovesToIt(t *testing.T) {
	moves := Moves{{"scans", 0}: {Replicas: []int32{1, 2}, Adding: []int32{2}, Removing: []int32{1}}}
	if got := moves.blocked([]int32{1, 2}, []int32{1, 2}); !slices.Equal(got.Nodes, []int32{2}) {
		t.Errorf("%+v", got)
	}
}
