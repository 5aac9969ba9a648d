package metadata

import (
	"slices"
	"testing"

	"balsa/protocol/acl"
)

// A deleted user keeps no way to act as another one, and leaves none to a later user of its name.
func TestDeletedUserAndTokensOfOthers(t *testing.T) {
	w := newTokens(t)
	eve, ops := acl.User("eve"), acl.User("ops")
	w.alterSCRAM(nil, upsertion("ada", 1, 4096), upsertion("bob", 1, 4096), upsertion("eve", 1, 4096))
	w.apply([]Record{
		TokenSet{DelegationToken{ID: "requested", HMAC: []byte("a"), Owner: ada, Requester: bob, ExpiryTime: 2e6, MaxTime: 2e6}},
		TokenSet{DelegationToken{ID: "key", HMAC: []byte("b"), Owner: ada, Requester: bob, ExpiryTime: Never, MaxTime: Never}},
		TokenSet{DelegationToken{
			ID: "renewed", HMAC: []byte("c"), Owner: ada, Requester: ada, Renewers: []acl.Principal{bob, ops, eve}, ExpiryTime: 2e6, MaxTime: 2e6,
		}},
	})
	w.alterSCRAM([]scramDeletion{{Name: "bob", Mechanism: 1}, {Name: "eve", Mechanism: 1}})
	if left := sortedKeys(w.image.Tokens); !slices.Equal(left, []string{"key", "renewed"}) {
		t.Errorf("tokens %v are left", left)
	}
	if renewers := w.image.Tokens["renewed"].Renewers; !slices.Equal(renewers, []acl.Principal{ops}) {
		t.Errorf("the renewers are %v", renewers)
	}
}

// Without its last ACL, a resource would be open to all.
func TestDeletedUserOpensNothing(t *testing.T) {
	w := newTokens(t)
	w.config.AllowIfNoACL = true
	w.decider.resolver = NewResolver(w.decider.Config)
	w.alterSCRAM(nil, upsertion("ada", 1, 4096), upsertion("*", 1, 4096))
	own := acl.Binding{Type: 2, Pattern: 3, Name: "t", Principal: "User:ada", Host: "*", Operation: 3, Allow: true}
	everybody := own
	everybody.Name, everybody.Principal = "u", "User:*"
	w.apply([]Record{ACLsCreated{[]acl.Binding{own, everybody}}})
	w.alterSCRAM([]scramDeletion{{Name: "ada", Mechanism: 1}, {Name: "*", Mechanism: 1}})
	own.Allow = false
	if left := slices.Collect(w.image.ACLs.All()); !slices.Equal(left, []acl.Binding{own, everybody}) {
		t.Errorf("the ACLs are %v", left)
	}
}
