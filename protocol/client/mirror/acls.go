package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/human"
	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
)

// aclsAtOnce is the number of ACLs in one request.
const aclsAtOnce = 1000

// copyACLs adds the source's ACLs to the target, if they are due. It ends with the first promotion: from
// then on the target's operators may have revoked a right on purpose.
func (m *Mirror) copyACLs(ctx context.Context, topics []*topic) {
	if !m.ACLs || m.mode != copying || time.Since(m.aclsCopied) < configsInterval {
		return
	}
	var err error
	if slices.ContainsFunc(topics, (*topic).isPromoted) {
		m.tell("ACLs are not copied any more, because a selected topic is promoted")
	} else if err = m.addACLs(ctx); err != nil {
		err = fmt.Errorf("copy the ACLs: %w", err)
	} else {
		m.aclsCopied = time.Now()
	}
	m.setProblem("acls", err)
}

// addACLs removes none, because it cannot tell a revoked ACL from one of the target's own.
func (m *Mirror) addACLs(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	wanted, err := (&operator.Cluster{Client: m.Source}).ACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		m.tell("the source has no ACLs")
		return nil
	}
	if err != nil {
		return atSource(err)
	}
	target := &operator.Cluster{Client: m.Target}
	has, err := target.ACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		return stopf("the target enforces none: start its nodes with --authorize or --secure")
	}
	if err != nil {
		return atTarget(err)
	}
	missing := slices.DeleteFunc(slices.Clone(wanted), new(acl.Set).With(has...).Has)
	if extra := len(has) - (len(wanted) - len(missing)); extra > 0 {
		m.tell("the target has %s that the source lacks; they stay", human.Plural(int64(extra), "ACL"))
	}
	if err := operator.CheckACLs(missing); err != nil { // before any chunk, because another may hold a deny
		return stopf("no ACL is copied until the source has replaced or removed one: %v", err)
	}
	for chunk := range slices.Chunk(missing, aclsAtOnce) {
		added, failed := target.AddACLs(ctx, chunk, true) // a deny of the source must hold here too
		if len(added) > 0 {
			m.tell("copied %s", human.Plural(int64(len(added)), "ACL"))
		}
		if failed != nil {
			err = atTarget(failed)
		}
	}
	return err
}
