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
	health.Unguarded = protocol.Unguarded{WasSecure: true, ACLs: 3, Users: 1}
	want := "node 1 lets every client do everything: its data directory was made with --secure; it ignores 3 ACLs; it has 1 user but asks for no login"
	if got := warning(); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	// A client with the profile of the secure cluster does not get that far.
	if remedy := connectRemedy(seed.address, connect.ErrNoTLS); !strings.Contains(remedy, "--secure") {
		t.Errorf("the remedy is %q", remedy)
	}
}
