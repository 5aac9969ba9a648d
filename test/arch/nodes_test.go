package arch

import (
	"regexp"
	"strings"
	"testing"
)

// Opinions about nodes come from one table (ADR 48). Only a few places read the links themselves.
func TestNodesAreJudgedInOnePlace(t *testing.T) {
	allowed := map[string]string{
		"server/push.go":                      "the lease proves safety",
		"server/control/membership/join.go":   "it refuses a second node with the same id",
		"server/control/recovery/survey.go":   "a recovery must show each link",
		"server/partition/cleaner_service.go": "the exported ManagerConfig has only the Host",
	}
	readsLink := regexp.MustCompile(`[hH]ost\.(Alive|Accepts|Refuses)\b`)
	for _, s := range product(t) {
		if readsLink.MatchString(s.text) && !strings.HasPrefix(s.path, "raft/") && allowed[s.path] == "" {
			t.Errorf("%s asks raft.Host about a node: use a verdict of server/node/nodes", s.path)
		}
	}
}
