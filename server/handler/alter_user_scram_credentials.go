package handler

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
)

// alterUserSCRAMCredentials answers AlterUserScramCredentials. A caller with a token or a
// certificate cannot give itself a password, because that would outlast them.
func (b *Broker) alterUserSCRAMCredentials(ctx context.Context, r *Request, req *kmsg.AlterUserSCRAMCredentialsRequest) kmsg.Response {
	me := r.Caller.Principal.Name
	mine := func(u kmsg.AlterUserSCRAMCredentialsRequestUpsertion) bool { return u.Name == me }
	if r.login.credentialEnd.IsZero() || !slices.ContainsFunc(req.Upsertions, mine) {
		return b.alterCredentials(ctx, r, req)
	}
	others := *req // the changes of one user fail together
	others.Upsertions = slices.DeleteFunc(slices.Clone(req.Upsertions), mine)
	others.Deletions = slices.DeleteFunc(slices.Clone(req.Deletions),
		func(d kmsg.AlterUserSCRAMCredentialsRequestDeletion) bool { return d.Name == me })
	resp := b.alterCredentials(ctx, r, &others)
	refused := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
	refused.User, refused.ErrorCode = me, kerr.UnacceptableCredential.Code
	refused.ErrorMessage = new("A login with a token or a certificate cannot set its own password. " +
		"Log in with the password, or ask another administrator.")
	resp.Results = append(resp.Results, refused)
	return resp
}

func (b *Broker) alterCredentials(
	ctx context.Context, r *Request, req *kmsg.AlterUserSCRAMCredentialsRequest,
) *kmsg.AlterUserSCRAMCredentialsResponse {
	resp, err := control[*kmsg.AlterUserSCRAMCredentialsResponse](ctx, b, r.Caller.Principal, req, 0)
	if err == nil {
		return resp
	}
	resp = newResponse[*kmsg.AlterUserSCRAMCredentialsResponse](req)
	var users []string
	for _, d := range req.Deletions {
		users = append(users, d.Name)
	}
	for i := range req.Upsertions {
		users = append(users, req.Upsertions[i].Name)
	}
	for _, user := range distinct.Of(users) {
		r := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		r.User = user
		r.ErrorCode, r.ErrorMessage = controlError(err)
		resp.Results = append(resp.Results, r)
	}
	return resp
}
