package doctor

import (
	"strings"
	"testing"

	"balsa/protocol"
)

func TestUnsyncedTopicsAreNamedOnce(t *testing.T) {
	lazy := node{Health: &protocol.Health{Unsynced: "clicks"}}
	found := judgeUnsynced([]node{lazy, {Health: &protocol.Health{}}, lazy})
	if len(found) != 1 || found[0].Status != isWarning || !strings.HasSuffix(found[0].Text, "clicks") {
		t.Errorf("%+v", found)
	}
}
