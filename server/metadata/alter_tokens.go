package metadata

import (
	"crypto/hmac"
	"encoding/base32"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/tagged"
)

const (
	// maxRenewers bounds the renewers of a token.
	maxRenewers = 100

	hmacBytes = 64 // as HMAC-SHA-512 in Kafka

	// MaxAccessKeys bounds the access keys of a user, because most never end.
	MaxAccessKeys = 20
	// The id of an access key and its secret in base64 are as long as those of AWS: 20 and 40
	// characters. Some programs check that.
	accessKeyIDBytes     = 12
	accessKeySecretBytes = 30
)

// createToken answers CreateDelegationToken for a principal. The token belongs to it, unless the
// request names another owner.
func (d *Decider) createToken(img *Image, req *kmsg.CreateDelegationTokenRequest, by acl.Principal) Decision {
	now, accessKey := d.Now().UnixMilli(), protocol.HasTag(&req.UnknownTags, tagged.AccessKey)
	t := DelegationToken{ID: TopicID(d.uuid()).String(), Owner: TokenOwner(req, by), Requester: by, IssueTime: now}
	resp := req.ResponseKind().(*kmsg.CreateDelegationTokenResponse)
	resp.PrincipalType, resp.PrincipalName = t.Owner.Type, t.Owner.Name
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = by.Type, by.Name
	resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = -1, -1, -1
	for _, r := range req.Renewers {
		t.Renewers = append(t.Renewers, acl.Principal{Type: r.PrincipalType, Name: r.PrincipalName})
	}
	switch {
	// Kafka allows other types of owners. But here every client is a user, so the token of
	// Role:admin would make its holder User:admin.
	case slices.ContainsFunc(append(slices.Clone(t.Renewers), t.Owner), func(p acl.Principal) bool { return p.Type != acl.Anonymous.Type }):
		resp.ErrorCode = kerr.InvalidPrincipalType.Code
		return Decision{Response: resp}
	case len(req.Renewers) > maxRenewers || t.tooLong(),
		accessKey && img.accessKeys(t.Owner, time.UnixMilli(now)) >= MaxAccessKeys:
		resp.ErrorCode = kerr.PolicyViolation.Code
		return Decision{Response: resp}
	}
	if accessKey {
		t.ID = base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(d.Secret(accessKeyIDBytes))
		t.HMAC, t.ExpiryTime, t.MaxTime = d.Secret(accessKeySecretBytes), Never, Never
		if asked := req.MaxLifetimeMillis; asked > 0 && asked < Never-now {
			t.ExpiryTime = now + asked
		}
	} else {
		t.MaxTime = after(now, d.Config.TokenMaxLifetime, req.MaxLifetimeMillis)
		t.ExpiryTime = min(t.MaxTime, after(now, d.Config.TokenExpiry, 0))
		t.HMAC = d.Secret(hmacBytes)
	}
	if f := d.budget.take(charge{d.budget.ledger(bounds.Tokens), t.user(), t.count()}); f != nil {
		resp.ErrorCode = f.code()
		resp.UnknownTags.Set(tagged.Reason, []byte(f.message))
		return Decision{Response: resp}
	}
	resp.TokenID, resp.HMAC = t.ID, t.HMAC
	resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = t.IssueTime, t.ExpiryTime, t.MaxTime
	return Decision{Records: []Record{TokenSet{t}}, Response: resp}
}

// accessKeys returns how many access keys of a principal are valid.
func (img *Image) accessKeys(owner acl.Principal, now time.Time) (n int) {
	for _, t := range img.Tokens {
		if t.Owner == owner && t.IsAccessKey() && !t.Expired(now) {
			n++
		}
	}
	return n
}

// TokenOwner returns the principal that a new token belongs to.
func TokenOwner(req *kmsg.CreateDelegationTokenRequest, by acl.Principal) acl.Principal {
	if req.OwnerPrincipalName == nil || *req.OwnerPrincipalName == "" {
		return by
	}
	owner := acl.User(*req.OwnerPrincipalName)
	if req.OwnerPrincipalType != nil {
		owner.Type = *req.OwnerPrincipalType
	}
	return owner
}

func (t *DelegationToken) tooLong() bool {
	return slices.ContainsFunc(append(slices.Clone(t.Renewers), t.Owner, t.Requester), func(p acl.Principal) bool {
		return len(p.Type)+len(p.Name) > maxPrincipalBytes
	})
}

// after returns the time that is asked milliseconds after now, or most if that is earlier or if
// asked is not positive.
func after(now int64, most time.Duration, asked int64) int64 {
	if asked <= 0 {
		asked = math.MaxInt64
	}
	return now + min(asked, most.Milliseconds())
}

// renewToken answers RenewDelegationToken for a principal.
func (d *Decider) renewToken(img *Image, req *kmsg.RenewDelegationTokenRequest, by acl.Principal) Decision {
	resp := req.ResponseKind().(*kmsg.RenewDelegationTokenResponse)
	t, f := img.tokenFor(req.HMAC, by)
	switch {
	case f != nil:
		resp.ErrorCode = f.Code
		return Decision{Response: resp}
	case t.Expired(d.Now()):
		resp.ErrorCode = kerr.DelegationTokenExpired.Code
		return Decision{Response: resp}
	case t.IsAccessKey(): // renewing would only shorten its life
		resp.ExpiryTimestamp = t.ExpiryTime
		return Decision{Response: resp}
	}
	t.ExpiryTime = min(t.MaxTime, after(d.Now().UnixMilli(), d.Config.TokenExpiry, req.RenewTimeMillis))
	resp.ExpiryTimestamp = t.ExpiryTime
	return Decision{Records: []Record{TokenSet{t}}, Response: resp}
}

// expireToken answers ExpireDelegationToken for a principal. A negative period removes the token at
// once.
func (d *Decider) expireToken(img *Image, req *kmsg.ExpireDelegationTokenRequest, by acl.Principal) Decision {
	resp := req.ResponseKind().(*kmsg.ExpireDelegationTokenResponse)
	now := d.Now()
	t, f := img.tokenFor(req.HMAC, by)
	switch {
	case f != nil:
		resp.ErrorCode = f.Code
		return Decision{Response: resp}
	case req.ExpiryPeriodMillis < 0:
		resp.ExpiryTimestamp = now.UnixMilli()
		return Decision{Records: []Record{TokenDeleted{t.ID}}, Response: resp}
	case t.Expired(now):
		resp.ErrorCode = kerr.DelegationTokenExpired.Code
		return Decision{Response: resp}
	}
	last := t.MaxTime
	if t.IsAccessKey() { // its end may be that of the login that made it
		last = t.ExpiryTime
	}
	t.ExpiryTime = now.UnixMilli() + min(req.ExpiryPeriodMillis, last-now.UnixMilli())
	resp.ExpiryTimestamp = t.ExpiryTime
	return Decision{Records: []Record{TokenSet{t}}, Response: resp}
}

// tokenFor returns the token with a handle if a principal may renew and expire it.
func (img *Image) tokenFor(handle []byte, by acl.Principal) (DelegationToken, *kerr.Error) {
	for _, t := range img.Tokens {
		if !hmac.Equal(t.Handle(), handle) {
			continue
		}
		if !t.BelongsTo(by) {
			return DelegationToken{}, kerr.DelegationTokenOwnerMismatch
		}
		return t, nil
	}
	return DelegationToken{}, kerr.DelegationTokenNotFound
}

// maxExpiredTokens bounds the records of ExpiredTokens, as in Kafka.
const maxExpiredTokens = 1000

// ExpiredTokens returns records that remove expired tokens. There may be more than these.
func (d *Decider) ExpiredTokens(img *Image) []Record {
	now := d.Now()
	var records []Record
	for _, id := range sortedKeys(img.Tokens) {
		if t := img.Tokens[id]; t.Expired(now) && len(records) < maxExpiredTokens {
			records = append(records, TokenDeleted{id})
		}
	}
	return records
}
