package handler

import (
	"cmp"
	"encoding/base64"
	"maps"
	"slices"
	"sync"
	"time"

	"balsa/server/auth/sasl"
	"balsa/server/metadata"
)

// Users gives the authentication the credentials in the cluster's metadata. It implements
// sasl.Users.
type Users struct {
	metadata Metadata
	now      func() time.Time

	mu      sync.Mutex
	samples map[int8][]sasl.Credential // of all users, by mechanism
	sampled time.Time
	version uint64 // of the image that samples are from
}

// NewUsers returns the users in the metadata.
func NewUsers(m Metadata, now func() time.Time) *Users { return &Users{metadata: m, now: now} }

// mechanismNumber returns Kafka's number of a SCRAM mechanism.
func mechanismNumber(name string) int8 {
	if name == sasl.SCRAMSHA512 {
		return metadata.SCRAMSHA512
	}
	return metadata.SCRAMSHA256
}

// Credential implements sasl.Users.
func (u *Users) Credential(user, mechanism string) (sasl.Credential, bool) {
	c, ok := u.metadata.Image().SCRAM[user][mechanismNumber(mechanism)]
	return credentialOf(c), ok
}

func credentialOf(c metadata.SCRAMCredential) sasl.Credential {
	return sasl.Credential{Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: int(c.Iterations)}
}

// Token implements sasl.Users. The metadata has only the token's HMAC, which is random, so a fixed
// salt does no harm. Access keys only sign requests.
func (u *Users) Token(id, mechanism string) (sasl.Token, bool) {
	t, ok := u.metadata.Image().Tokens[id]
	if !ok || t.IsAccessKey() || t.Expired(u.now()) {
		return sasl.Token{}, false
	}
	c, err := sasl.NewCredential(
		mechanism, base64.StdEncoding.EncodeToString(t.HMAC), []byte("token "+id), metadata.MinSCRAMIterations,
	)
	return sasl.Token{
		Owner: t.Owner.Name, Expires: time.UnixMilli(min(t.ExpiryTime, t.MaxTime)), Credential: c,
	}, err == nil
}

// sampleAge is how long Sample may use the users of an earlier image. A client that is not
// authenticated causes the calls, so they must cost little, even with many users.
const sampleAge = time.Minute

// Sample implements sasl.Users.
func (u *Users) Sample(mechanism string, n uint64) (sasl.Credential, bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if img, now := u.metadata.Image(), u.now(); u.samples == nil || img.Version != u.version && now.Sub(u.sampled) >= sampleAge {
		u.samples, u.sampled, u.version = map[int8][]sasl.Credential{}, now, img.Version
		for _, user := range slices.SortedFunc(maps.Keys(img.SCRAM), cmp.Compare) {
			for mechanism, c := range img.SCRAM[user] {
				u.samples[mechanism] = append(u.samples[mechanism], credentialOf(c))
			}
		}
	}
	of := u.samples[mechanismNumber(mechanism)]
	if len(of) == 0 {
		return sasl.Credential{}, false
	}
	return of[n%uint64(len(of))], true
}
