package membership

import (
	"testing"

	"balsa/server/config"
)

func TestFounderJudgesTheAnswersOfItsPeers(t *testing.T) {
	empty, silent := joinAnswer{Empty: "theirs"}, joinAnswer{}
	for name, c := range map[string]struct {
		two, three     joinAnswer
		joinIfEmpty    bool
		founded, joins bool
	}{
		"all are empty":            {two: empty, three: empty, founded: true},
		"one is silent":            {two: empty, three: silent, joinIfEmpty: true},
		"one has heard all":        {two: joinAnswer{Founders: tokens{1: "own"}}, three: silent, founded: true},
		"a copy of that directory": {two: joinAnswer{Founders: tokens{1: "own"}, Registered: true}},
		"it has heard another":     {two: joinAnswer{Founders: tokens{1: "earlier"}}, three: empty},
		"it has never registered":  {two: joinAnswer{Founders: tokens{1: "earlier"}, Led: true}, founded: true},
		"it was a member":          {two: empty, three: joinAnswer{Registered: true, Led: true}},
		"only one peer knows that": {two: joinAnswer{Led: true}, three: joinAnswer{Registered: true}},
		"a member in a pod":        {two: empty, three: joinAnswer{Registered: true}, joinIfEmpty: true, joins: true},
		"it needs a restore":       {three: joinAnswer{Registered: true, NeedsRestore: true}, joinIfEmpty: true},
		"it was added to peers":    {two: empty, three: joinAnswer{Newcomer: true, Led: true}, joins: true},
	} {
		peers := []config.Peer{{ID: 1, Address: "one"}, {ID: 2, Address: "two"}, {ID: 3, Address: "three"}}
		n := &Node{id: 1, settings: &config.Config{Peers: peers, JoinIfEmpty: c.joinIfEmpty}}
		got := n.judgeRound("own", map[string]joinAnswer{"two": c.two, "three": c.three})
		if (got.founders != nil) != c.founded || got.joins != c.joins {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
