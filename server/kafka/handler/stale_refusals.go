package handler

import (
	"context"
	"reflect"
	"slices"

	"balsa/protocol/acl"
	"balsa/server/metadata"
)

// Clients give up after a failed login or a refused right. So a broker confirms its metadata before it
// sends such an answer. If that fails, or the credentials or ACLs behind the answer have changed, it
// closes the connection, and the client tries again.

// doubtsRefusal says whether the latest ACLs might allow a refused request.
func (c *call) doubtsRefusal(ctx context.Context, b *Broker) bool {
	if len(c.Rights.Refused()) == 0 || b.Isolation == nil {
		return false
	}
	if b.Isolation.Confirm(ctx) != nil {
		return true
	}
	latest := b.Authorizer()
	return latest != c.authorizer && (c.refusedByOwners || !sameRules(c.authorizer, latest, c.Caller.Principal))
}

// sameRules says whether two authorizers are sure to make the same decisions for a principal.
func sameRules(old, latest *acl.Authorizer, who acl.Principal) bool {
	switch {
	case old == nil, latest == nil, !slices.Equal(old.SuperUsers, latest.SuperUsers):
		return false
	case old.AllowIfNone, latest.AllowIfNone: // deleting another user's ACL can open a resource to all
		return false
	}
	return slices.Equal(bindingsFor(old, who), bindingsFor(latest, who))
}

// bindingsFor returns the ACLs that name a principal or everybody.
func bindingsFor(by *acl.Authorizer, who acl.Principal) (found []acl.Binding) {
	name, everybody := who.String(), acl.User(acl.Wildcard).String()
	for b := range by.Bindings.All() {
		if b.Principal == name || b.Principal == everybody {
			found = append(found, b)
		}
	}
	return found
}

// credentials are the parts of a metadata.Image that decide a login.
type credentials struct {
	version uint64
	scram   map[string]map[int8]metadata.SCRAMCredential
	tokens  map[string]metadata.DelegationToken
}

func credentialsIn(img *metadata.Image) credentials {
	return credentials{version: img.Version, scram: img.SCRAM, tokens: img.Tokens}
}

// doubtsLogin says whether a login that failed with the old credentials might succeed with the latest.
// name is the user, or the id of a token.
func (b *Broker) doubtsLogin(ctx context.Context, old credentials, name string) bool {
	if b.Isolation == nil {
		return false
	}
	if b.Isolation.Confirm(ctx) != nil {
		return true
	}
	latest := credentialsIn(b.Metadata.Image())
	return !reflect.DeepEqual(old.scram[name], latest.scram[name]) ||
		!reflect.DeepEqual(old.tokens[name], latest.tokens[name])
}
