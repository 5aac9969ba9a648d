package handler

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/tagged"
	"balsa/protocol"
	"balsa/server/acl"
)

// neededUsers returns an error for each user whom a request would delete, although the broker acts with
// that user's rights. err means that this node cannot tell.
func (b *Broker) neededUsers(
	ctx context.Context, req *kmsg.AlterUserSCRAMCredentialsRequest,
) (needed map[string]error, err error) {
	needed = map[string]error{}
	if b.Owners == nil || len(req.Deletions) == 0 {
		return needed, nil
	}
	if err := b.confirm(ctx); err != nil {
		return nil, err
	}
	image := b.Metadata.Image()
	left := map[string][]int8{} // the mechanisms of each user that loses one
	for _, d := range req.Deletions {
		if _, seen := left[d.Name]; !seen {
			for mechanism := range image.SCRAM[d.Name] {
				left[d.Name] = append(left[d.Name], mechanism)
			}
		}
		if i := slices.Index(left[d.Name], d.Mechanism); i >= 0 {
			left[d.Name] = slices.Delete(left[d.Name], i, i+1)
		}
	}
	for _, u := range req.Upsertions {
		delete(left, u.Name)
	}
	for user, mechanisms := range left {
		if len(mechanisms) > 0 {
			continue
		}
		if err := b.Owners.CheckDeletion(image, acl.User(user)); err != nil {
			needed[user] = kafkaErrorf(kerr.PolicyViolation, "%v", err)
		}
	}
	return needed, nil
}

// checkRemoval answers tagged.UnlessNeeded. A request without that tag always revokes, as in Kafka:
// otherwise a user could keep its rights by owning something.
func (b *Broker) checkRemoval(ctx context.Context, req *kmsg.DeleteACLsRequest) error {
	if b.Owners == nil || !protocol.HasTag(&req.UnknownTags, tagged.UnlessNeeded) {
		return nil
	}
	if err := b.confirm(ctx); err != nil {
		return err
	}
	image := b.Metadata.Image()
	var removed []acl.Binding
	for _, f := range req.Filters {
		filter := acl.Filter{
			Type: f.ResourceType, Pattern: f.ResourcePatternType, Name: f.ResourceName,
			Principal: f.Principal, Host: f.Host, Operation: f.Operation, Permission: f.PermissionType,
		}
		if !filter.Exact() {
			return kafkaErrorf(kerr.InvalidRequest, "Each filter must name its resource.")
		}
		removed = append(removed, image.ACLs.Select(filter)...)
	}
	if err := b.Owners.CheckRemoval(image, removed); err != nil {
		return kafkaErrorf(kerr.PolicyViolation, "%v", err)
	}
	return nil
}
