package handler

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterUserSCRAMCredentials answers AlterUserScramCredentials. A caller with a token or a
// certificate cannot give itself a password, because that would outlast them.
func (b *Broker) alterUserSCRAMCredentials(ctx context.Context, r *Request, req *kmsg.AlterUserSCRAMCredentialsRequest) kmsg.Response {
	me := r.Caller.Principal.Name
	mine := func(u kmsg.AlterUserSCRAMCredentialsRequestUpsertion) bool { return u.Name == me }
	if r.login.credentialEnd.IsZero() || !slices.ContainsFunc(req.Upsertions, mine) {
		return controlOrRefuse[*kmsg.AlterUserSCRAMCredentialsResponse](ctx, b, r, req, 0)
	}
	others := *req // the changes of one user fail together
	others.Upsertions = slices.DeleteFunc(slices.Clone(req.Upsertions), mine)
	others.Deletions = slices.DeleteFunc(slices.Clone(req.Deletions),
		func(d kmsg.AlterUserSCRAMCredentialsRequestDeletion) bool { return d.Name == me })
	resp := controlOrRefuse[*kmsg.AlterUserSCRAMCredentialsResponse](ctx, b, r, &others, 0)
	refused := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
	refused.User, refused.ErrorCode = me, kerr.UnacceptableCredential.Code
	refused.ErrorMessage = new("A login with a token or a certificate cannot set its own password. " +
		"Log in with the password, or ask another administrator.")
	resp.Results = append(resp.Results, refused)
	return resp
}
