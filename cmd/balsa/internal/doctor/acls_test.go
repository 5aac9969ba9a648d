package doctor

import (
	"strings"
	"testing"

	"balsa/protocol/acl"
)

func TestStoredACLWithoutEffectIsNamed(t *testing.T) {
	fine := acl.Binding{Type: 2, Pattern: 3, Name: "t", Principal: "User:ada", Host: "10.0.0.0/8", Operation: 3}
	idle := fine
	idle.Host = "db.example.com"
	found := (&examination{acls: []acl.Binding{fine, idle}}).judgeACLs()
	if len(found) != 1 || !strings.Contains(found[0].Text, "db.example.com") {
		t.Errorf("found %+v", found)
	}
}
