package handler

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
)

// securityRequests returns a request to the controller of each API about security, with its error
// codes in the answer.
func securityRequests() map[kmsg.Request]func(kmsg.Response) []int16 {
	acls, deletion, scram := kmsg.NewPtrCreateACLsRequest(), kmsg.NewPtrDeleteACLsRequest(), kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	acls.Version, acls.Creations = 3, make([]kmsg.CreateACLsRequestCreation, 2)
	deletion.Version, deletion.Filters = 3, make([]kmsg.DeleteACLsRequestFilter, 2)
	scram.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "a"}, {Name: "b"}}
	scram.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: "b"}}
	create, renew, expire := kmsg.NewPtrCreateDelegationTokenRequest(), kmsg.NewPtrRenewDelegationTokenRequest(), kmsg.NewPtrExpireDelegationTokenRequest()
	create.Version, renew.Version, expire.Version = 3, 2, 2
	return map[kmsg.Request]func(kmsg.Response) []int16{
		acls: func(r kmsg.Response) (codes []int16) {
			for _, result := range r.(*kmsg.CreateACLsResponse).Results {
				codes = append(codes, result.ErrorCode)
			}
			return codes
		},
		deletion: func(r kmsg.Response) (codes []int16) {
			for _, result := range r.(*kmsg.DeleteACLsResponse).Results {
				codes = append(codes, result.ErrorCode)
			}
			return codes
		},
		scram: func(r kmsg.Response) (codes []int16) {
			for _, result := range r.(*kmsg.AlterUserSCRAMCredentialsResponse).Results {
				codes = append(codes, result.ErrorCode)
			}
			return codes
		},
		create: func(r kmsg.Response) []int16 { return []int16{r.(*kmsg.CreateDelegationTokenResponse).ErrorCode} },
		renew:  func(r kmsg.Response) []int16 { return []int16{r.(*kmsg.RenewDelegationTokenResponse).ErrorCode} },
		expire: func(r kmsg.Response) []int16 { return []int16{r.(*kmsg.ExpireDelegationTokenResponse).ErrorCode} },
	}
}

// TestSecurityWithoutController: if the controller does not answer, everything in the request fails.
func TestSecurityWithoutController(t *testing.T) {
	w := newWorld(t)
	w.broker.Authorizer = func() *acl.Authorizer { return &acl.Authorizer{Bindings: w.image.ACLs, AllowIfNone: true} }
	w.control = func(kmsg.Request) (kmsg.Response, error) { return nil, kerr.NotController }
	w.session = w.dispatcher.Open(Connection{Host: alice.Host, Principal: alice.Principal})
	for req, codes := range securityRequests() {
		got := codes(ask[kmsg.Response](w, req))
		if len(got) == 0 {
			t.Errorf("%T: no answer", req)
		}
		for _, code := range got {
			if code != kerr.NotController.Code {
				t.Errorf("%T: codes %v", req, got)
			}
		}
	}
}

// TestWithoutAuthorizer: as in Kafka there are no ACLs then.
func TestWithoutAuthorizer(t *testing.T) {
	w := newWorld(t)
	for req, codes := range securityRequests() {
		switch req.(type) {
		case *kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest:
			if got := codes(ask[kmsg.Response](w, req)); !reflect.DeepEqual(got, []int16{kerr.SecurityDisabled.Code, kerr.SecurityDisabled.Code}) {
				t.Errorf("%T: codes %v", req, got)
			}
		}
	}
	describe := kmsg.NewPtrDescribeACLsRequest()
	describe.Version = 3
	if r := ask[*kmsg.DescribeACLsResponse](w, describe); r.ErrorCode != kerr.SecurityDisabled.Code {
		t.Errorf("DescribeAcls: %+v", r)
	}
}

// TestWhoMayHaveTokens: clients without authentication get no tokens, and neither do those that
// authenticated with one.
func TestWhoMayHaveTokens(t *testing.T) {
	w := newWorld(t)
	w.control = func(req kmsg.Request) (kmsg.Response, error) { return req.ResponseKind(), nil }
	w.image.Tokens["id"] = metadata.DelegationToken{ID: "id", Owner: alice.Principal, MaxTime: time.Now().UnixMilli()}
	withToken, anonymous := alice, alice
	withToken.Token, anonymous.Principal = true, acl.Anonymous
	requests := securityRequests()
	describe := kmsg.NewPtrDescribeDelegationTokenRequest()
	describe.Version = 3
	requests[describe] = func(r kmsg.Response) []int16 { return []int16{r.(*kmsg.DescribeDelegationTokenResponse).ErrorCode} }
	for req, codes := range requests {
		switch req.(type) {
		case *kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest, *kmsg.AlterUserSCRAMCredentialsRequest:
			continue
		}
		w.asker = acl.Principal{}
		resp, err := w.dispatcher.Do(t.Context(), alice, req)
		if err != nil || codes(resp)[0] != 0 || req != kmsg.Request(describe) && w.asker != alice.Principal {
			t.Errorf("%T: %+v, %v, for %v", req, resp, err, w.asker)
		}
		_, errWithToken := w.dispatcher.Do(t.Context(), withToken, req)
		refused, errAnonymous := w.dispatcher.Do(t.Context(), anonymous, req)
		if err := errors.Join(errWithToken, errAnonymous); err != nil || codes(refused)[0] != kerr.DelegationTokenRequestNotAllowed.Code {
			t.Errorf("%T: %+v, %v", req, refused, err)
		}
	}
}

// TestKeysOfOthers: a caller with Alter on the cluster can delete the access keys of others. The
// controller gets the request in the owner's name. For a delegation token, the controller gets it
// in the caller's name.
func TestKeysOfOthers(t *testing.T) {
	w := newWorld(t)
	w.control = func(req kmsg.Request) (kmsg.Response, error) { return req.ResponseKind(), nil }
	bob := acl.User("bob")
	w.image.Tokens["key"] = metadata.DelegationToken{ID: "key", Owner: bob, MaxTime: metadata.Never}
	w.image.Tokens["token"] = metadata.DelegationToken{ID: "token", Owner: bob, MaxTime: time.Now().UnixMilli()}
	administrator := acl.Binding{
		Type: kmsg.ACLResourceTypeCluster, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: acl.ClusterName,
		Principal: alice.Principal.String(), Host: acl.Wildcard, Operation: kmsg.ACLOperationAlter, Allow: true,
	}
	for _, test := range []struct {
		bindings []acl.Binding
		handle   string
		asker    acl.Principal
	}{{nil, "key", alice.Principal}, {[]acl.Binding{administrator}, "key", bob}, {[]acl.Binding{administrator}, "token", alice.Principal}} {
		authorizer := &acl.Authorizer{Bindings: new(acl.Set).With(test.bindings...)}
		w.broker.Authorizer = func() *acl.Authorizer { return authorizer }
		expire := kmsg.NewPtrExpireDelegationTokenRequest()
		expire.Version, expire.HMAC, expire.ExpiryPeriodMillis = 2, []byte(test.handle), -1
		if _, err := w.dispatcher.Do(t.Context(), alice, expire); err != nil || w.asker != test.asker {
			t.Errorf("%s with %d ACLs: the controller is asked by %v, %v", test.handle, len(test.bindings), w.asker, err)
		}
	}
}

// The key of a client whose login has an end ends before it. A client whose certificate has ended gets none.
func TestNoEndlessKeyForALoginThatEnds(t *testing.T) {
	for _, left := range []time.Duration{time.Hour, -time.Hour} {
		w := newWorld(t)
		var lifetime time.Duration
		w.control = func(req kmsg.Request) (kmsg.Response, error) {
			millis := req.(*kmsg.CreateDelegationTokenRequest).MaxLifetimeMillis
			lifetime = time.Duration(millis) * time.Millisecond
			return &kmsg.CreateDelegationTokenResponse{Version: 3, TokenID: "key", HMAC: []byte("secret")}, nil
		}
		w.session = w.dispatcher.Open(Connection{Principal: alice.Principal, Expires: time.Now().Add(left)})
		req := kmsg.NewPtrCreateDelegationTokenRequest()
		req.Version = 3
		req.UnknownTags.Set(tagged.AccessKey, nil)
		resp := ask[*kmsg.CreateDelegationTokenResponse](w, req)
		given := resp.ErrorCode == 0 || len(resp.HMAC) > 0
		if given != (left > 0) || given && (lifetime <= 0 || lifetime >= left) {
			t.Errorf("%v left: %+v with a lifetime of %v", left, resp, lifetime)
		}
	}
}
