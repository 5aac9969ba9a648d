package membership

import (
	"testing"

	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
)

func TestSettingsGiveUpOnlyAnEmptyOrDisplacedDirectory(t *testing.T) {
	used := func(lastStart string) identity { return identity{ClusterID: "c", LastStart: lastStart} }
	join := config.Config{NodeID: 2, Join: "a:1", Peers: []config.Peer{{ID: 2, Address: "own:1"}}}
	pod := config.Config{JoinIfEmpty: true}
	vacant := joinAnswer{ClusterID: "c", Led: true, Unheard: true, Peers: map[raft.NodeID]string{2: "own:1"}}
	heard, moved, leaderless := vacant, vacant, vacant
	heard.Unheard, moved.Peers, leaderless.Led = false, map[raft.NodeID]string{2: "other:1"}, false
	for name, c := range map[string]struct {
		id       identity
		settings config.Config
		refusal  error
		answer   joinAnswer
		want     bool
	}{
		"snapshot, new --join":       {used(withoutJoin), join, raft.ErrForgot, vacant, false},
		"snapshot, --join all along": {used(withJoin), join, raft.ErrForgot, vacant, false},
		"snapshot of 0.5":            {used(""), join, raft.ErrForgot, vacant, false},
		"snapshot in a pod":          {used(withoutJoin), pod, raft.ErrForgot, vacant, false},
		"replaced, new --join":       {used(withoutJoin), join, raft.ErrReplaced, vacant, false},
		"replaced, --join all along": {used(withJoin), join, raft.ErrReplaced, vacant, true},
		"the replacement runs":       {used(withJoin), join, raft.ErrReplaced, heard, false},
		"it has another address":     {used(withJoin), join, raft.ErrReplaced, moved, false},
		"no majority":                {used(withJoin), join, raft.ErrReplaced, leaderless, false},
		"empty":                      {identity{}, config.Config{}, raft.ErrForgot, vacant, false},
		"empty in a pod":             {identity{}, pod, raft.ErrForgot, vacant, true},
	} {
		m := &Members{node: &Node{id: 2, identity: c.id, settings: &c.settings, image: metadata.NewImage}}
		ask := func() map[string]joinAnswer { return map[string]joinAnswer{"a:1": c.answer} }
		if got := m.mayRejoin(c.refusal, raft.Directory{}, ask); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
		if c.id.ClusterID != "" && m.mayRejoin(c.refusal, raft.Directory{Lost: true}, ask) {
			t.Errorf("%s: a directory that a recovery has named as lost is given up", name)
		}
	}
}
