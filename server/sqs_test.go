package server

import (
	"testing"

	"balsa/protocol/acl"
	"balsa/server/access"
)

// Clients on different hosts share requests, unless their rights can differ.
func TestAnyHost(t *testing.T) {
	one := access.Caller{Principal: acl.User("a"), Host: "/10.0.0.1"}
	other := access.Caller{Principal: acl.User("a"), Host: "/10.0.0.2"}
	if anyHost(one, false) != anyHost(other, false) || anyHost(one, true) == anyHost(other, true) {
		t.Error("only ACLs tell hosts apart")
	}
	other.Principal = acl.User("b")
	if anyHost(one, false) == anyHost(other, false) {
		t.Error("two users are one caller")
	}
}
