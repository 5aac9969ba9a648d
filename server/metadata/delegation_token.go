package metadata

import (
	"math"
	"slices"
	"time"

	"balsa/protocol/acl"
)

// DelegationToken lets a client authenticate as its owner until the token expires (KIP-48). Times
// are in milliseconds since 1970.
type DelegationToken struct {
	ID        string
	HMAC      Secret          // the client's password, in base64
	Owner     acl.Principal   // the principal of clients with this token
	Requester acl.Principal   // the principal that created the token
	Renewers  []acl.Principal // principals that may renew and expire the token, besides the owner
	IssueTime int64
	// ExpiryTime is the end of the token's validity. Renewing moves it, up to MaxTime.
	ExpiryTime int64
	MaxTime    int64 // of an access key: Never
}

// Never is the end of an access key.
const Never = math.MaxInt64

// IsAccessKey says whether the token is an access key. It is valid until it is deleted, or until
// its ExpiryTime. Nobody can read its secret after it was created.
func (t *DelegationToken) IsAccessKey() bool { return t.MaxTime == Never }

// Handle returns the bytes that DescribeDelegationToken shows as the HMAC. Requests to renew or
// expire a token name the token by these bytes. For an access key they are its id, so that nobody
// can read its secret.
func (t *DelegationToken) Handle() []byte {
	if t.IsAccessKey() {
		return []byte(t.ID)
	}
	return t.HMAC
}

// Expired says whether the token is no longer valid.
func (t *DelegationToken) Expired(now time.Time) bool {
	at := now.UnixMilli()
	return t.ExpiryTime < at || t.MaxTime < at
}

// BelongsTo says whether a principal owns the token or is one of its renewers.
func (t *DelegationToken) BelongsTo(p acl.Principal) bool {
	return t.Owner == p || slices.Contains(t.Renewers, p)
}
