package metadata

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeSCRAM answers DescribeUserScramCredentials from an image. The answer has no secrets.
func DescribeSCRAM(img *Image, req *kmsg.DescribeUserSCRAMCredentialsRequest) *kmsg.DescribeUserSCRAMCredentialsResponse {
	resp := req.ResponseKind().(*kmsg.DescribeUserSCRAMCredentialsResponse)
	resp.ErrorMessage = kmsg.StringPtr("") // as in Kafka; some clients print it
	users := req.Users
	if len(users) == 0 {
		for _, name := range slices.Sorted(maps.Keys(img.SCRAM)) {
			users = append(users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
		}
	}
	for u, times := range eachOnce(users, func(u *kmsg.DescribeUserSCRAMCredentialsRequestUser) string { return u.Name }) {
		r := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
		r.User, r.ErrorMessage = u.Name, kmsg.StringPtr("")
		credentials := img.SCRAM[u.Name]
		var f *failure
		switch {
		case times > 1:
			f = failf(kerr.DuplicateResource, "Cannot describe SCRAM credentials for the same user twice in a single request: %s", u.Name)
		case credentials == nil:
			f = failf(kerr.ResourceNotFound, "Attempt to describe a user credential that does not exist: %s", u.Name)
		}
		if f != nil {
			r.ErrorCode, r.ErrorMessage = f.code(), f.text()
			resp.Results = append(resp.Results, r)
			continue
		}
		for _, mechanism := range slices.Sorted(maps.Keys(credentials)) {
			c := kmsg.NewDescribeUserSCRAMCredentialsResponseResultCredentialInfo()
			c.Mechanism, c.Iterations = mechanism, credentials[mechanism].Iterations
			r.CredentialInfos = append(r.CredentialInfos, c)
		}
		resp.Results = append(resp.Results, r)
	}
	return resp
}
