package operator

import (
	"testing"

	"balsa/protocol/acl"
)

// The cluster has no client, so a request would panic.
func TestNoACLIsAddedBesideADenialWithoutEffect(t *testing.T) {
	right := acl.Binding{Type: 2, Pattern: 3, Name: "*", Principal: "User:*", Host: "*", Operation: 3, Allow: true}
	denial := right
	denial.Principal, denial.Allow = "Group:interns", false
	added, err := new(Cluster).AddACLs(t.Context(), []acl.Binding{right, denial}, false)
	if err == nil || added != nil {
		t.Errorf("added %v: %v", added, err)
	}
}
