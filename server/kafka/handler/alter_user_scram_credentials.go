package handler

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errOwnPassword refuses a password that would outlast the token or the certificate of its user.
var errOwnPassword = kafkaErrorf(kerr.UnacceptableCredential, "A login with a token or a certificate cannot set its "+
	"own password. Log in with the password, or ask another administrator.")

// alterUserSCRAMCredentials answers AlterUserScramCredentials. It deletes no user who owns something.
func (b *Broker) alterUserSCRAMCredentials(ctx context.Context, r *Request, req *kmsg.AlterUserSCRAMCredentialsRequest) kmsg.Response {
	type upsertion = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	type deletion = kmsg.AlterUserSCRAMCredentialsRequestDeletion
	refused, err := b.neededUsers(ctx, req)
	if err != nil {
		return controlRefusal(req, err)
	}
	me := r.Caller.Principal.Name
	mine := func(u upsertion) bool { return u.Name == me }
	if !r.login.credentialEnd.IsZero() && slices.ContainsFunc(req.Upsertions, mine) {
		refused[me] = errOwnPassword
	}
	rest := *req // the changes of one user fail together
	rest.Upsertions = slices.DeleteFunc(slices.Clone(req.Upsertions),
		func(u upsertion) bool { return refused[u.Name] != nil })
	rest.Deletions = slices.DeleteFunc(slices.Clone(req.Deletions),
		func(d deletion) bool { return refused[d.Name] != nil })
	resp := controlOrRefuse[*kmsg.AlterUserSCRAMCredentialsResponse](ctx, b, r, &rest, 0)
	for _, user := range slices.Sorted(maps.Keys(refused)) {
		result := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		result.User = user
		result.ErrorCode, result.ErrorMessage = controlError(refused[user])
		resp.Results = append(resp.Results, result)
	}
	return resp
}
