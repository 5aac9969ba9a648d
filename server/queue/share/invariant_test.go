package share

import (
	"strings"
	"testing"
)

func TestForbiddenDecisionEndsTheProcess(t *testing.T) {
	held := Run{First: 1, Last: 1, State: Acquired, Member: "a", DeliveryCount: 1, Until: 10}
	renewed, again, other := held, held, held
	renewed.Until, again.DeliveryCount, other.Member = 20, 2, "b"
	in := func(s State) Run { return Run{First: 1, Last: 1, State: s} }
	for name, c := range map[string]struct {
		old, next Run
		broken    bool
	}{
		"a delivery":               {in(Available), held, false},
		"a renewal":                {held, renewed, false},
		"a second holder":          {held, other, true},
		"a delivery during a lock": {held, again, true},
		"acknowledged":             {in(Acknowledged), held, true},
		"archived":                 {in(Archived), held, true},
		"archiving":                {in(Archiving), held, true},
		"available again":          {in(Acknowledged), in(Available), true},
	} {
		t.Run(name, func(t *testing.T) {
			replica := New(0)
			replica.Apply(Change{Runs: []Run{{}, c.old}})
			d := decision{Leader: NewLeader(replica)}
			replica.Apply(Change{Runs: []Run{c.next}}) // a replica takes whatever the log has
			defer func() {
				if text, _ := recover().(string); strings.HasPrefix(text, "invariant broken: I9") != c.broken {
					t.Errorf("the panic is %q", text)
				}
			}()
			d.set(c.next)
		})
	}
}
