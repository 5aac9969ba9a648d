package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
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
	return controlOrRefuse[*kmsg.CreateACLsResponse](ctx, b, r, req, 0)
}
