package arch

import (
	"slices"
	"strings"
	"testing"
)

// If housekeeping or a scrape hurried elections, all of them would be urgent (ADR 33). So only the
// places at which a client's request finds its replica may do it.
func TestOnlyClientsHurryElections(t *testing.T) {
	allowed := []string{
		"server/kafka/handler/metadata.go", "server/kafka/handler/partitions.go", "server/push.go",
		"server/partition/manager.go", "raft/pre_vote_service.go", // these pass the call on
	}
	for _, s := range product(t) {
		if strings.Contains(s.text, ".Hurry(") && !slices.Contains(allowed, s.path) {
			t.Errorf("%s hurries an election: only %v may", s.path, allowed)
		}
	}
}
