package handler

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/metadata"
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

// checkRightsStay returns an error if a change of ACLs would take a right that an owner needs.
func (b *Broker) checkRightsStay(ctx context.Context, req kmsg.Request) error {
	if b.Owners == nil {
		return nil
	}
	if err := b.confirm(ctx); err != nil {
		return err
	}
	image := b.Metadata.Image()
	if err := b.Owners.CheckACLs(image, metadata.ACLsAfter(image, req)); err != nil {
		return kafkaErrorf(kerr.PolicyViolation, "%v", err)
	}
	return nil
}
