package membership

import (
	"errors"
	"testing"

	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/config"
)

func TestOnlyANewJoinGivesADirectoryUp(t *testing.T) {
	peers := []config.Peer{{ID: 1}, {ID: 2}}
	used := func(lastStart string) identity { return identity{ClusterID: "c", LastStart: lastStart} }
	for name, c := range map[string]struct {
		id       identity
		settings config.Config
		refusal  error
		want     bool
	}{
		"no consent":           {used(withoutJoin), config.Config{Peers: peers}, raft.ErrForgot, false},
		"new --join":           {used(withoutJoin), config.Config{Join: "a:1"}, raft.ErrForgot, true},
		"replaced, new --join": {used(withoutJoin), config.Config{Join: "a:1"}, raft.ErrReplaced, true},
		"--join all along":     {used(withJoin), config.Config{Join: "a:1", Peers: peers}, raft.ErrForgot, false},
		"snapshot in a pod":    {used(withoutJoin), config.Config{JoinIfEmpty: true}, raft.ErrForgot, false},
		"empty":                {identity{}, config.Config{Peers: peers}, raft.ErrForgot, false},
		"empty in a pod":       {identity{}, config.Config{JoinIfEmpty: true}, raft.ErrForgot, true},
		"0.5, a founder":       {used(""), config.Config{Join: "a:1", Peers: peers}, raft.ErrForgot, true},
		"0.5, added later":     {used(""), config.Config{Join: "a:1"}, raft.ErrForgot, false},
		"0.5, replaced":        {used(""), config.Config{Join: "a:1", Peers: peers}, raft.ErrReplaced, false},
	} {
		m := &Members{node: &Node{identity: c.id, settings: &c.settings, image: cluster.NewImage}}
		if got := m.mayRejoin(c.refusal, raft.Directory{}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
		apart := raft.Directory{Forked: true, Lost: errors.Is(c.refusal, raft.ErrReplaced)}
		if c.id.ClusterID != "" && m.mayRejoin(c.refusal, apart) {
			t.Errorf("%s: a directory that may have records of its own is given up", name)
		}
	}
}
