package metadata

import (
	"encoding/base64"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/tagged"
)

var (
	ada = acl.User("ada")
	bob = acl.User("bob")
)

// tokens is a world with a clock, in which principals create and change delegation tokens.
type tokens struct {
	*world
	now time.Time
}

func newTokens(t *testing.T) *tokens {
	w := &tokens{newWorld(t, 1), time.UnixMilli(1_000_000)}
	w.decider.Now = func() time.Time { return w.now }
	return w
}

func (w *tokens) ask(by acl.Principal, req kmsg.Request) kmsg.Response {
	w.t.Helper()
	d, err := w.decider.Decide(w.image, by, req)
	if err != nil {
		w.t.Fatal(err)
	}
	w.apply(d.Records)
	return d.Response
}

func (w *tokens) create(lifetime time.Duration, renewers ...acl.Principal) *kmsg.CreateDelegationTokenResponse {
	w.t.Helper()
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.Version, req.MaxLifetimeMillis = 3, lifetime.Milliseconds()
	for _, r := range renewers {
		req.Renewers = append(req.Renewers, kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: r.Type, PrincipalName: r.Name})
	}
	return w.ask(ada, req).(*kmsg.CreateDelegationTokenResponse)
}

func (w *tokens) renew(by acl.Principal, hmac []byte, period time.Duration) *kmsg.RenewDelegationTokenResponse {
	req := kmsg.NewPtrRenewDelegationTokenRequest()
	req.HMAC, req.RenewTimeMillis = hmac, period.Milliseconds()
	return w.ask(by, req).(*kmsg.RenewDelegationTokenResponse)
}

func (w *tokens) expire(by acl.Principal, hmac []byte, period time.Duration) *kmsg.ExpireDelegationTokenResponse {
	req := kmsg.NewPtrExpireDelegationTokenRequest()
	req.HMAC, req.ExpiryPeriodMillis = hmac, period.Milliseconds()
	return w.ask(by, req).(*kmsg.ExpireDelegationTokenResponse)
}

func TestCreateToken(t *testing.T) {
	w := newTokens(t)
	for _, c := range []struct{ asked, max, expiry time.Duration }{
		{-time.Millisecond, 7 * 24 * time.Hour, 24 * time.Hour},
		{0, 7 * 24 * time.Hour, 24 * time.Hour},
		{time.Hour, time.Hour, time.Hour},
		{1 << 62, 7 * 24 * time.Hour, 24 * time.Hour},
	} {
		r := w.create(c.asked)
		if r.ErrorCode != 0 || r.IssueTimestamp != w.now.UnixMilli() || r.MaxTimestamp != w.now.Add(c.max).UnixMilli() ||
			r.ExpiryTimestamp != w.now.Add(c.expiry).UnixMilli() || len(r.HMAC) != 64 || r.PrincipalName != "ada" {
			t.Errorf("for %v: %+v", c.asked, r)
		}
	}
	if r := w.create(0, acl.Principal{Type: "Group", Name: "g"}); r.ErrorCode != kerr.InvalidPrincipalType.Code || r.MaxTimestamp != -1 {
		t.Errorf("a group as renewer: %+v", r)
	}
	if r := w.create(0, make([]acl.Principal, 0)...); r.ErrorCode != 0 || len(w.image.Tokens) != 5 {
		t.Errorf("%+v; %d tokens", r, len(w.image.Tokens))
	}
	renewers := make([]acl.Principal, maxRenewers+1)
	for i := range renewers {
		renewers[i] = bob
	}
	if r := w.create(0, renewers...); r.ErrorCode != kerr.PolicyViolation.Code {
		t.Errorf("%d renewers: code %d", len(renewers), r.ErrorCode)
	}
	for i := range bounds.Tokens.Bound().All {
		id := string(rune(i))
		w.image.Tokens[id] = DelegationToken{ID: id, Requester: acl.User(fmt.Sprint("user", i%10))}
	}
	if r := w.create(0); r.ErrorCode != kerr.PolicyViolation.Code {
		t.Errorf("beyond the limit: code %d", r.ErrorCode)
	}
}

// An access key without a lifetime has no end, and no later answer has its secret.
// The keys of a login with a token end with it, long before they are removed.
func TestExpiredAccessKeysDoNotCount(t *testing.T) {
	w := newTokens(t)
	create := kmsg.NewPtrCreateDelegationTokenRequest()
	create.Version, create.MaxLifetimeMillis = 3, 1000
	create.UnknownTags.Set(tagged.AccessKey, nil)
	for i := range MaxAccessKeys + 1 {
		if r := w.ask(ada, create).(*kmsg.CreateDelegationTokenResponse); r.ErrorCode != 0 {
			t.Fatalf("key %d: error %d", i, r.ErrorCode)
		}
		w.now = w.now.Add(time.Minute)
	}
}

func TestAccessKeys(t *testing.T) {
	w := newTokens(t)
	create := kmsg.NewPtrCreateDelegationTokenRequest()
	create.Version, create.MaxLifetimeMillis = 3, -1
	create.UnknownTags.Set(tagged.AccessKey, nil)
	key := w.ask(ada, create).(*kmsg.CreateDelegationTokenResponse)
	secret := base64.StdEncoding.EncodeToString(key.HMAC)
	if key.ErrorCode != 0 || key.ExpiryTimestamp != Never || key.MaxTimestamp != Never || len(key.TokenID) != 20 || len(secret) != 40 {
		t.Fatalf("created %+v", key)
	}
	w.now = w.now.Add(100 * 365 * 24 * time.Hour)
	described := DescribeTokens(w.image, kmsg.NewPtrDescribeDelegationTokenRequest()).TokenDetails[0]
	if token := w.image.Tokens[key.TokenID]; token.Expired(w.now) || string(described.HMAC) != key.TokenID {
		t.Errorf("after 100 years %+v is described as %+v", token, described)
	}
	handle := described.HMAC
	if r := w.renew(ada, handle, time.Hour); r.ErrorCode != 0 || r.ExpiryTimestamp != Never {
		t.Errorf("renewed: %+v", r)
	}
	if r := w.expire(bob, handle, -time.Millisecond); r.ErrorCode != kerr.DelegationTokenOwnerMismatch.Code {
		t.Errorf("deleted by a stranger: %+v", r)
	}
	for len(w.image.Tokens) < MaxAccessKeys {
		w.ask(ada, create)
	}
	if r := w.ask(ada, create).(*kmsg.CreateDelegationTokenResponse); r.ErrorCode != kerr.PolicyViolation.Code {
		t.Errorf("one key too many: %+v", r)
	}
	if r := w.ask(bob, create).(*kmsg.CreateDelegationTokenResponse); r.ErrorCode != 0 {
		t.Errorf("the first key of somebody else: %+v", r)
	}
	if r := w.expire(ada, handle, -time.Millisecond); r.ErrorCode != 0 || len(w.image.Tokens) != MaxAccessKeys {
		t.Errorf("deleted: %+v, %d keys are left", r, len(w.image.Tokens))
	}
}

func TestTokenForSomebodyElse(t *testing.T) {
	w := newTokens(t)
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.Version, req.OwnerPrincipalName = 3, kmsg.StringPtr("bob")
	r := w.ask(ada, req).(*kmsg.CreateDelegationTokenResponse)
	if token := w.image.Tokens[r.TokenID]; r.ErrorCode != 0 || token.Owner != bob || token.Requester != ada {
		t.Errorf("%+v", r)
	}
	req.OwnerPrincipalType = kmsg.StringPtr("Role")
	if r := w.ask(ada, req).(*kmsg.CreateDelegationTokenResponse); r.ErrorCode != kerr.InvalidPrincipalType.Code || len(w.image.Tokens) != 1 {
		t.Errorf("for a role: %+v", r)
	}
}

// TestTokenLife: the codes and times are those of Kafka 4.3.1.
func TestTokenLife(t *testing.T) {
	w := newTokens(t)
	token := w.create(48*time.Hour, bob)
	after := func(d time.Duration) int64 { return w.now.Add(d).UnixMilli() }
	if r := w.renew(acl.User("eve"), token.HMAC, 0); r.ErrorCode != kerr.DelegationTokenOwnerMismatch.Code {
		t.Errorf("renewed by a stranger: %+v", r)
	}
	if r := w.renew(ada, []byte("x"), 0); r.ErrorCode != kerr.DelegationTokenNotFound.Code {
		t.Errorf("an unknown one: %+v", r)
	}
	w.now = w.now.Add(10 * time.Hour)
	for _, c := range []struct{ asked, want time.Duration }{{-time.Millisecond, 24 * time.Hour}, {time.Hour, time.Hour}, {1 << 62, 24 * time.Hour}} {
		if r := w.renew(bob, token.HMAC, c.asked); r.ErrorCode != 0 || r.ExpiryTimestamp != after(c.want) {
			t.Errorf("renewed for %v: %+v, want %d", c.asked, r, after(c.want))
		}
	}
	w.now = w.now.Add(20 * time.Hour)
	if r := w.renew(ada, token.HMAC, 0); r.ExpiryTimestamp != token.MaxTimestamp {
		t.Errorf("renewed near the end: %+v, want %d", r, token.MaxTimestamp)
	}
	if r := w.expire(acl.User("eve"), token.HMAC, -time.Millisecond); r.ErrorCode != kerr.DelegationTokenOwnerMismatch.Code {
		t.Errorf("removed by a stranger: %+v", r)
	}
	if r := w.expire(ada, token.HMAC, time.Hour); r.ErrorCode != 0 || r.ExpiryTimestamp != after(time.Hour) {
		t.Errorf("shortened: %+v", r)
	}
	if r := w.expire(ada, token.HMAC, 1<<62); r.ExpiryTimestamp != token.MaxTimestamp {
		t.Errorf("as long as possible: %+v", r)
	}
	w.expire(ada, token.HMAC, 0)
	if got := w.decider.ExpiredTokens(w.image); len(got) != 0 {
		t.Errorf("at its last moment it has expired: %+v", got)
	}
	w.now = w.now.Add(time.Millisecond)
	if r, e := w.renew(ada, token.HMAC, 0), w.expire(ada, token.HMAC, 5); r.ErrorCode != kerr.DelegationTokenExpired.Code || e.ErrorCode != r.ErrorCode {
		t.Errorf("expired: %+v, %+v", r, e)
	}
	w.apply(w.decider.ExpiredTokens(w.image))
	if len(w.image.Tokens) != 0 {
		t.Error("the expired token is still there")
	}
	token = w.create(0)
	if r := w.expire(ada, token.HMAC, -time.Millisecond); r.ErrorCode != 0 || r.ExpiryTimestamp != w.now.UnixMilli() || len(w.image.Tokens) != 0 {
		t.Errorf("removed: %+v; %d tokens", r, len(w.image.Tokens))
	}
}

func TestDescribeTokens(t *testing.T) {
	w := newTokens(t)
	w.create(0, bob)
	w.create(0)
	for _, c := range []struct {
		owners []kmsg.DescribeDelegationTokenRequestOwner
		want   int
	}{
		{nil, 2},
		{[]kmsg.DescribeDelegationTokenRequestOwner{}, 0},
		{[]kmsg.DescribeDelegationTokenRequestOwner{{PrincipalType: "User", PrincipalName: "bob"}}, 1},
		{[]kmsg.DescribeDelegationTokenRequestOwner{{PrincipalType: "User", PrincipalName: "ada"}}, 2},
	} {
		req := kmsg.NewPtrDescribeDelegationTokenRequest()
		req.Version, req.Owners = 3, c.owners
		if got := DescribeTokens(w.image, req).TokenDetails; len(got) != c.want {
			t.Errorf("%+v: %d tokens, want %d", c.owners, len(got), c.want)
		}
	}
}

// TestTokensOfADeletedUser: they end with the last credential, not with a new password.
func TestTokensOfADeletedUser(t *testing.T) {
	w := newTokens(t)
	w.alterSCRAM(nil, upsertion("ada", 1, 4096), upsertion("ada", 2, 4096), upsertion("bob", 1, 4096))
	w.create(0, bob)
	for _, step := range []struct {
		deletions  []scramDeletion
		upsertions []kmsg.AlterUserSCRAMCredentialsRequestUpsertion
		tokens     int
	}{
		{[]scramDeletion{{Name: "bob", Mechanism: 1}}, nil, 1},
		{nil, []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{upsertion("ada", 1, 5000)}, 1},
		{[]scramDeletion{{Name: "ada", Mechanism: 1}}, nil, 1},
		{[]scramDeletion{{Name: "ada", Mechanism: 2}}, []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{upsertion("ada", 1, 5000)}, 1},
		{[]scramDeletion{{Name: "ada", Mechanism: 1}}, nil, 0},
	} {
		if w.alterSCRAM(step.deletions, step.upsertions...); len(w.image.Tokens) != step.tokens {
			t.Errorf("after %+v and %d new credentials: %d tokens, want %d", step.deletions, len(step.upsertions), len(w.image.Tokens), step.tokens)
		}
	}
}
