package handler

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
)

// authorizes says whether the broker has an authorizer. As in Kafka, there are no ACLs without one.
func (b *Broker) authorizes() bool { return b.Authorizer != nil && b.Authorizer() != nil }

// errNoAuthorizer is the answer to requests that create or delete ACLs without an authorizer.
var errNoAuthorizer = kafkaErrorf(kerr.SecurityDisabled, "No Authorizer is configured.")

// createACLs answers CreateAcls.
func (b *Broker) createACLs(ctx context.Context, r *Request, req *kmsg.CreateACLsRequest) kmsg.Response {
	if !b.authorizes() {
		return controlRefusal(req, errNoAuthorizer)
	}
	if b.mustSpareOwners(req) {
		if err := b.checkRightsStay(ctx, req); err != nil {
			return controlRefusal(req, err)
		}
	}
	return controlOrRefuse[*kmsg.CreateACLsResponse](ctx, b, r, req, 0)
}

// mustSpareOwners reports whether new ACLs may take a right that an owner needs, and are to be refused then.
// Kafka's tools cannot ask for force, so their denials always apply. Otherwise a user could keep its rights
// by owning something.
func (b *Broker) mustSpareOwners(req *kmsg.CreateACLsRequest) bool {
	if protocol.HasTag(&req.UnknownTags, tagged.EvenIfNeeded) {
		return false
	}
	denies := func(c kmsg.CreateACLsRequestCreation) bool { return c.PermissionType == kmsg.ACLPermissionTypeDeny }
	if slices.ContainsFunc(req.Creations, denies) {
		return protocol.HasTag(&req.UnknownTags, tagged.UnlessNeeded)
	}
	return b.Owners.AllowsEveryone() // the first ACL of a name closes it to all others
}
