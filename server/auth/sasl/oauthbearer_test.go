package sasl

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"balsa/internal/jsonform"
)

// issuer signs tokens.
type issuer struct {
	id  string
	key *ecdsa.PrivateKey
}

func newIssuer(t *testing.T, id string) *issuer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return &issuer{id, key}
}

func (i *issuer) token(t *testing.T, claims map[string]any) string {
	t.Helper()
	key := jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: i.key, KeyID: i.id}}
	signer, err := jose.NewSigner(key, nil)
	if err != nil {
		t.Fatal(err)
	}
	token, err := jwt.Signed(signer).Claims(claims).Serialize()
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func keySet(t *testing.T, issuers ...*issuer) []byte {
	t.Helper()
	set := jose.JSONWebKeySet{}
	for _, i := range issuers {
		set.Keys = append(set.Keys, jose.JSONWebKey{Key: &i.key.PublicKey, KeyID: i.id, Algorithm: string(jose.ES256), Use: "sig"})
	}
	text, err := json.Marshal(set)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// claims returns valid claims with changes; nil removes a claim.
func claims(changes map[string]any) map[string]any {
	all := map[string]any{
		"iss": "https://login.example", "aud": []string{"balsa", "other"}, "sub": "ada", "scope": "read write",
		"exp": noon.Add(time.Minute).Unix(), "iat": noon.Add(-time.Minute).Unix(),
	}
	for name, value := range changes {
		all[name] = value
		if value == nil {
			delete(all, name)
		}
	}
	return all
}

func TestOAuthBearer(t *testing.T) {
	good, bad := newIssuer(t, "1"), newIssuer(t, "1")
	path := filepath.Join(t.TempDir(), "jwks.json")
	if err := os.WriteFile(path, keySet(t, good), 0o600); err != nil {
		t.Fatal(err)
	}
	now := func() time.Time { return noon }
	keys, err := NewKeySet(KeySetConfig{Source: "file://" + path, Now: now})
	if err != nil {
		t.Fatal(err)
	}
	verifier, err := NewVerifier(VerifierConfig{
		Keys: keys, Issuer: "https://login.example", Audience: []string{"balsa"}, Scope: []string{"write"}, ClockSkew: 30 * time.Second, Now: now,
	})
	if err != nil {
		t.Fatal(err)
	}
	s := newServer(t)
	s.config.OAuth = verifier

	const invalid = `{"status":"invalid_token"}`
	for _, test := range []struct {
		name, token, authz string
		want, message      string
	}{
		{name: "valid", token: good.token(t, claims(nil)), want: "ada until 12:01:30"},
		{name: "authorization id", token: good.token(t, claims(nil)), authz: "ada", want: "ada until 12:01:30"},
		{name: "scopes in a list", token: good.token(t, claims(map[string]any{"scope": []string{"write"}})), want: "ada until 12:01:30"},
		{name: "within the skew", token: good.token(t, claims(map[string]any{"exp": noon.Add(-29 * time.Second).Unix()})), want: "ada until 12:00:01"},
		{
			name: "other authorization id", token: good.token(t, claims(nil)), authz: "grace", want: "authorization id is not the token's principal",
			message: "Authentication failed: Client requested an authorization id that is different from the token's principal name",
		},
		{name: "other key", token: bad.token(t, claims(nil)), want: "invalid signature", message: invalid},
		{name: "unknown key", token: newIssuer(t, "2").token(t, claims(nil)), want: "token is signed with an unknown key", message: invalid},
		{name: "expired", token: good.token(t, claims(map[string]any{"exp": noon.Add(-31 * time.Second).Unix()})), want: jwt.ErrExpired.Error(), message: invalid},
		{name: "no end", token: good.token(t, claims(map[string]any{"exp": nil})), want: "token has no exp claim", message: invalid},
		{name: "not yet", token: good.token(t, claims(map[string]any{"nbf": noon.Add(31 * time.Second).Unix()})), want: jwt.ErrNotValidYet.Error(), message: invalid},
		{name: "issuer", token: good.token(t, claims(map[string]any{"iss": "https://evil.example"})), want: jwt.ErrInvalidIssuer.Error(), message: invalid},
		{name: "audience", token: good.token(t, claims(map[string]any{"aud": "other"})), want: jwt.ErrInvalidAudience.Error(), message: invalid},
		{
			name: "scope", token: good.token(t, claims(map[string]any{"scope": "read"})), want: `token has the scopes ["read"], needs ["write"]`,
			message: `{"status":"insufficient_scope","scope":"write"}`,
		},
		{name: "no user", token: good.token(t, claims(map[string]any{"sub": nil})), want: "token has no claim sub with the name of a user", message: invalid},
		{name: "unsigned", token: "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhZGEifQ.", want: "not a signed JWT, or signed with an algorithm that is not accepted", message: invalid},
	} {
		t.Run(test.name, func(t *testing.T) {
			who, err := bearer(t, s, oauth.Auth{Token: test.token, Zid: test.authz, Extensions: map[string]string{"traceId": "1"}})
			if got := outcome(who, err); got != test.want {
				t.Errorf("%s, want %s", got, test.want)
			}
			if failed := (*Error)(nil); errors.As(err, &failed) && failed.Message != test.message {
				t.Errorf("the client is told %s, want %s", failed.Message, test.message)
			}
		})
	}
}

// bearer is converse for OAUTHBEARER. franz-go's client gives up at an error of RFC 7628; Kafka's
// confirms it, as here.
func bearer(t *testing.T, s *Server, auth oauth.Auth) (*Identity, error) {
	t.Helper()
	_, message, err := auth.AsMechanism().Authenticate(t.Context(), "localhost")
	if err != nil {
		t.Fatal(err)
	}
	conversation := s.Begin(OAuthBearer)
	answer, who, err := conversation.Step(t.Context(), message)
	if err != nil || who != nil {
		return who, err
	}
	if !jsontext.Value(answer).IsValid(jsonform.Lenient) {
		t.Fatalf("the answer is no JSON: %q", answer)
	}
	_, who, err = conversation.Step(t.Context(), []byte(separator))
	return who, err
}

func TestOAuthBearerRefusesOtherMessages(t *testing.T) {
	s := newServer(t)
	s.config.OAuth = &Verifier{}
	for _, message := range []string{
		"", "n,,", "p=tls-unique,,\x01auth=Bearer SECRET\x01\x01", "n,ada,\x01auth=Bearer SECRET\x01\x01",
		"n,,\x01auth=Basic SECRET\x01\x01", "n,,\x01host=x\x01\x01", "n,,\x01\x01",
	} {
		_, who, err := s.Begin(OAuthBearer).Step(t.Context(), []byte(message))
		if who != nil || err == nil || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%q: %v, %v", message, who, err)
		}
	}
}

func TestKeysAreReadAgain(t *testing.T) {
	one, two := newIssuer(t, "1"), newIssuer(t, "2")
	var reads atomic.Int32
	var answer atomic.Pointer[[]byte]
	serve := func(keys []byte) { answer.Store(&keys) }
	serve(keySet(t, one))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		reads.Add(1)
		w.Write(*answer.Load())
	}))
	defer server.Close()
	now := noon
	var failure error
	keys, err := NewKeySet(KeySetConfig{
		Source: server.URL, Refresh: time.Hour, Now: func() time.Time { return now }, Failed: func(err error) { failure = err },
	})
	if err != nil {
		t.Fatal(err)
	}
	check := func(id string, wantKeys int, wantReads int32) {
		t.Helper()
		found, err := keys.find(t.Context(), id, string(jose.ES256))
		if err != nil || len(found) != wantKeys || reads.Load() != wantReads {
			t.Errorf("key %s: %d keys after %d reads, %v, want %d keys after %d reads", id, len(found), reads.Load(), err, wantKeys, wantReads)
		}
	}
	check("1", 1, 1)
	check("1", 1, 1)
	serve(keySet(t, one, two))
	check("2", 0, 1) // too soon after the last read
	now = now.Add(readPause)
	check("2", 1, 2)
	check("3", 0, 2)
	now = now.Add(readPause)
	serve([]byte(`{"keys":[]}`))
	check("3", 0, 3)
	if failure == nil {
		t.Error("nobody is told of the empty set")
	}
	check("2", 1, 3) // an empty set replaces nothing
	serve([]byte(strings.Repeat(" ", maxKeySetBytes+1)))
	now = now.Add(readPause)
	check("3", 0, 4)
	if failure == nil || !strings.Contains(failure.Error(), "more than 1048576 bytes") {
		t.Errorf("too large a set: %v", failure)
	}
}

func TestClientsDoNotWaitForKeysThatAreRefreshed(t *testing.T) {
	one := newIssuer(t, "1")
	now, release := noon, make(chan struct{})
	reads := 0
	keys := &KeySet{refresh: time.Hour, now: func() time.Time { return now }, read: func(context.Context) ([]byte, error) {
		if reads++; reads > 1 {
			<-release
		}
		return keySet(t, one), nil
	}}
	if err := keys.Read(t.Context()); err != nil {
		t.Fatal(err)
	}
	now = now.Add(time.Hour)
	if found, err := keys.find(t.Context(), "1", string(jose.ES256)); err != nil || len(found) != 1 {
		t.Errorf("%d keys, %v", len(found), err)
	}
	close(release)
	<-keys.reading.DoChan("", func() (any, error) { return nil, nil }) // the read has ended
}
