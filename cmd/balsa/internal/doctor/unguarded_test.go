package doctor

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol"
)

func TestDoctorNamesAnOpenNode(t *testing.T) {
	health := &protocol.Health{Node: 1}
	seed := &visit{address: "10.0.0.1:9092", client: &kgo.Client{}, checkup: checkup{health: health, balsa: true}}
	e := examination{seeds: []*visit{seed}, nodes: []examinedNode{{id: 1, address: seed.address, visit: seed}}}
	warning := func() string {
		for _, f := range e.judge() {
			if f.Check == "security" && f.Status == isWarning {
				return f.Text
			}
		}
		return ""
	}
	if got := warning(); got != "" {
		t.Errorf("a node that never had security: %s", got)
	}
	health.Unguarded = protocol.Unguarded{ACLs: 3, Users: 1}
	want := "node 1 lets every client do everything: it ignores 3 ACLs; it has 1 user but asks for no login"
	if got := warning(); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	// A client with the profile of the secure cluster does not get that far.
	if remedy := connectRemedy(seed.address, connect.ErrNoTLS); !strings.Contains(remedy, "--secure") {
		t.Errorf("the remedy is %q", remedy)
	}
}

func TestDoctorNamesHeldChanges(t *testing.T) {
	waiting := protocol.Overruled{Setting: "log-retention-ms", Own: "5", Cluster: "7", Others: []int32{2, 3}}
	seed := &visit{address: "10.0.0.1:9092", client: &kgo.Client{}, checkup: checkup{
		health: &protocol.Health{Node: 1, Overruled: []protocol.Overruled{waiting}}, balsa: true, release: "balsa 0.7",
		supported: map[string]int16{"balsa.version": 7}, finalized: map[string]int16{},
	}}
	e := examination{seeds: []*visit{seed}, nodes: []examinedNode{{id: 1, address: seed.address, visit: seed}}}
	warnings := func() (all string) {
		for _, f := range e.judge() {
			if f.Status == isWarning {
				all += f.Text + "\n"
			}
		}
		return all
	}
	const held = "the upgrade is held back"
	for _, want := range []string{held, "sets log-retention-ms to 5, but the cluster keeps 7, because node 2, 3"} {
		if !strings.Contains(warnings(), want) {
			t.Errorf("no warning has %q:\n%s", want, warnings())
		}
	}
	if seed.finalized["balsa.version"] = 7; strings.Contains(warnings(), held) {
		t.Errorf("after the level has risen:\n%s", warnings())
	}
}
