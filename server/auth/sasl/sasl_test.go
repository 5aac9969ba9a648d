package sasl

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	client "github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	library "github.com/xdg-go/scram"
)

// fakeUsers are the users of a test, by name and mechanism.
type fakeUsers struct {
	credentials map[string]Credential
	tokens      map[string]Token
	samples     []Credential
}

func (f *fakeUsers) Credential(user, mechanism string) (Credential, bool) {
	c, ok := f.credentials[user+" "+mechanism]
	return c, ok
}

func (f *fakeUsers) Token(id, mechanism string) (Token, bool) {
	t, ok := f.tokens[id+" "+mechanism]
	return t, ok
}

func (f *fakeUsers) Sample(mechanism string, n uint64) (Credential, bool) {
	if len(f.samples) == 0 || mechanism != SCRAMSHA256 {
		return Credential{}, false
	}
	return f.samples[n%uint64(len(f.samples))], true
}

func secret() []byte { return []byte("secret") }

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

func credential(t testing.TB, mechanism, password string) Credential {
	t.Helper()
	c, err := NewCredential(mechanism, password, []byte("salt of "+password), 4096)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// newServer knows ada with both mechanisms, grace with SHA-512 only, and two tokens of ada.
func newServer(t testing.TB) *Server {
	t.Helper()
	users := &fakeUsers{
		credentials: map[string]Credential{
			"ada " + SCRAMSHA256:   credential(t, SCRAMSHA256, "lovelace"),
			"ada " + SCRAMSHA512:   credential(t, SCRAMSHA512, "lovelace"),
			"grace " + SCRAMSHA512: credential(t, SCRAMSHA512, "hopper"),
			"a,b=c " + SCRAMSHA256: credential(t, SCRAMSHA256, "pass,w=rd"),
		},
		tokens: map[string]Token{
			"valid " + SCRAMSHA256: {Owner: "ada", Expires: noon.Add(time.Hour), Credential: credential(t, SCRAMSHA256, "hmac")},
			"old " + SCRAMSHA256:   {Owner: "ada", Expires: noon, Credential: credential(t, SCRAMSHA256, "hmac")},
		},
	}
	users.samples = []Credential{users.credentials["ada "+SCRAMSHA256]}
	s, err := New(Config{Users: users, Secret: secret, Now: func() time.Time { return noon }})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// converse runs the conversation of a client of franz-go with the server.
func converse(t *testing.T, s *Server, with client.Mechanism) (*Identity, error) {
	t.Helper()
	conversation := s.Begin(with.Name())
	if conversation == nil {
		t.Fatalf("%s is not supported", with.Name())
	}
	session, message, err := with.Authenticate(t.Context(), "localhost")
	if err != nil {
		t.Fatal(err)
	}
	for {
		answer, who, err := conversation.Step(t.Context(), message)
		if err != nil {
			return nil, err
		}
		var done bool
		if done, message, err = session.Challenge(answer); err != nil {
			t.Fatalf("the client does not accept %q: %v", answer, err)
		}
		if done != (who != nil) {
			t.Fatalf("client is done: %v, server: %v", done, who != nil)
		}
		if done {
			return who, nil
		}
	}
}

func TestSCRAM(t *testing.T) {
	s := newServer(t)
	for _, test := range []struct {
		auth   scram.Auth
		sha512 bool
		want   string
	}{
		{auth: scram.Auth{User: "ada", Pass: "lovelace"}, want: "ada"},
		{auth: scram.Auth{User: "ada", Pass: "lovelace"}, sha512: true, want: "ada"},
		{auth: scram.Auth{User: "ada", Pass: "lovelace", Zid: "ada"}, want: "ada"},
		{auth: scram.Auth{User: "ada", Pass: "lovelace", Zid: "grace"}, want: otherAuthorization},
		{auth: scram.Auth{User: "grace", Pass: "hopper"}, sha512: true, want: "grace"},
		{auth: scram.Auth{User: "grace", Pass: "hopper"}, want: "user has no credential for SCRAM-SHA-256"},
		{auth: scram.Auth{User: "a,b=c", Pass: "pass,w=rd"}, want: "a,b=c"},
		{auth: scram.Auth{User: "ada", Pass: "Lovelace"}, want: "wrong password"},
		{auth: scram.Auth{User: "valid", Pass: "hmac", IsToken: true}, want: "ada by token until 13:00"},
		{auth: scram.Auth{User: "valid", Pass: "guess", IsToken: true}, want: "wrong password"},
		{auth: scram.Auth{User: "valid", Pass: "hmac"}, want: "user has no credential for SCRAM-SHA-256"},
		{auth: scram.Auth{User: "ada", Pass: "lovelace", IsToken: true}, want: "unknown delegation token"},
		{auth: scram.Auth{User: "old", Pass: "hmac", IsToken: true}, want: "expired delegation token"},
	} {
		mechanism := test.auth.AsSha256Mechanism()
		if test.sha512 {
			mechanism = test.auth.AsSha512Mechanism()
		}
		who, err := converse(t, s, mechanism)
		if got := outcome(who, err); got != test.want {
			t.Errorf("%+v with %s: %s, want %s", test.auth, mechanism.Name(), got, test.want)
		}
	}
}

// Unlike franz-go's, this client confirms its authorization id.
func TestSCRAMWithConfirmedAuthorization(t *testing.T) {
	s := newServer(t)
	ada, err := library.SHA512.NewClient("ada", "lovelace", "ada")
	if err != nil {
		t.Fatal(err)
	}
	session, server := ada.NewConversation(), s.Begin(SCRAMSHA512)
	answer, who := []byte(nil), (*Identity)(nil)
	for who == nil {
		message, err := session.Step(string(answer))
		if err != nil {
			t.Fatal(err)
		}
		if answer, who, err = server.Step(t.Context(), []byte(message)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := session.Step(string(answer)); err != nil || !session.Valid() || who.User != "ada" {
		t.Errorf("authenticated as %+v, the client says %v", who, err)
	}
}

// Before version 2.6.1, librdkafka sends its own nonce twice in its last message. Its proof signs
// the message in this form.
func TestSCRAMWithRepeatedNonce(t *testing.T) {
	for _, test := range []struct{ nonce, want string }{
		{"%[1]s%[2]s", "ada"},
		{"%[2]s", "ada"},
		{"x%[2]s", "the client's last message of SCRAM has another nonce"},
		{"%[1]s", "the client's last message of SCRAM has another nonce"},
	} {
		server := newServer(t).Begin(SCRAMSHA256)
		const first = "n=ada,r=abc"
		answer, _, err := server.Step(t.Context(), []byte("n,,"+first))
		if err != nil {
			t.Fatal(err)
		}
		nonce, _, _ := strings.Cut(strings.TrimPrefix(string(answer), "r="), ",")
		last := "c=biws,r=" + fmt.Sprintf(test.nonce, "abc", nonce)
		salted, err := pbkdf2.Key(sha256.New, "lovelace", []byte("salt of lovelace"), 4096, sha256.Size)
		if err != nil {
			t.Fatal(err)
		}
		proof := hmacOf(sha256.New, salted, []byte("Client Key"))
		stored := sha256.Sum256(proof)
		subtle.XORBytes(proof, proof, hmacOf(sha256.New, stored[:], []byte(first+","+string(answer)+","+last)))
		_, who, err := server.Step(t.Context(), []byte(last+",p="+base64.StdEncoding.EncodeToString(proof)))
		if got := outcome(who, err); got != test.want {
			t.Errorf("nonce %s: %s, want %s", test.nonce, got, test.want)
		}
	}
}

// outcome describes the end of a conversation.
func outcome(who *Identity, err error) string {
	var failed *Error
	switch {
	case errors.As(err, &failed):
		return failed.Reason
	case err != nil:
		return "unexpected: " + err.Error()
	case who.Token:
		return who.User + " by token until " + who.Expires.Format("15:04")
	case !who.Expires.IsZero():
		return who.User + " until " + who.Expires.Format("15:04:05")
	}
	return who.User
}

// first returns the server's answer to a first SCRAM message, without the nonce.
func first(t *testing.T, s *Server, mechanism, user string) string {
	t.Helper()
	answer, _, err := s.Begin(mechanism).Step(t.Context(), []byte("n,,n="+user+",r=abc"))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(answer), ",")
	if !found {
		t.Fatalf("answer %q", answer)
	}
	return rest
}

func TestUnknownUserLooksLikeAKnownOne(t *testing.T) {
	s := newServer(t)
	unknown := first(t, s, SCRAMSHA256, "nobody")
	if again := first(t, s, SCRAMSHA256, "nobody"); again != unknown {
		t.Errorf("two answers for one unknown user: %s, %s", unknown, again)
	}
	if other := first(t, s, SCRAMSHA256, "someone"); other == unknown {
		t.Errorf("two unknown users have the salt %s", unknown)
	}
	if known := first(t, s, SCRAMSHA256, "ada"); len(known) != len(unknown) || !strings.HasSuffix(unknown, ",i=4096") {
		t.Errorf("the answer for an unknown user is %q, for a known one %q", unknown, known)
	}
	_, wrong := converse(t, s, scram.Auth{User: "ada", Pass: "x"}.AsSha256Mechanism())
	_, missing := converse(t, s, scram.Auth{User: "nobody", Pass: "x"}.AsSha256Mechanism())
	var a, b *Error
	if !errors.As(wrong, &a) || !errors.As(missing, &b) || a.Message != b.Message {
		t.Errorf("the client is told %v or %v", wrong, missing)
	}
}

func TestDecoyHasTheFormOfARealCredential(t *testing.T) {
	s := newServer(t)
	users := s.config.Users.(*fakeUsers)
	for _, model := range []Credential{
		{Salt: []byte("1k8jq2l0vd9a8sdf3rmnb0xz2"), Iterations: 8192},
		{Salt: []byte{0, 200, 3}, Iterations: 4096},
	} {
		users.samples = []Credential{model}
		c := s.decoy("nobody", SCRAMSHA256)
		text := func(salt []byte) bool {
			return strings.Trim(string(salt), "0123456789abcdefghijklmnopqrstuvwxyz") == ""
		}
		if len(c.Salt) != len(model.Salt) || c.Iterations != model.Iterations || text(c.Salt) != text(model.Salt) {
			t.Errorf("decoy is %+v, want the form of %+v", c, model)
		}
	}
	users.samples = nil
	if c := s.decoy("nobody", SCRAMSHA256); len(c.Salt) != defaultSaltLength || c.Iterations != defaultIterations {
		t.Errorf("without users the decoy is %+v", c)
	}
}

func TestPlain(t *testing.T) {
	s := newServer(t)
	const invalid = "Authentication failed: Invalid username or password"
	for _, test := range []struct {
		auth          plain.Auth
		want, message string
	}{
		{auth: plain.Auth{User: "ada", Pass: "lovelace"}, want: "ada"},
		{auth: plain.Auth{User: "grace", Pass: "hopper", Zid: "grace"}, want: "grace"},
		{auth: plain.Auth{User: "ada", Pass: "hopper"}, want: "wrong password", message: invalid},
		{auth: plain.Auth{User: "nobody", Pass: "hopper"}, want: "unknown user", message: invalid},
		{auth: plain.Auth{User: "ada", Pass: "lovelace", Zid: "grace"}, want: otherAuthorization, message: otherAuthorization},
	} {
		who, err := converse(t, s, test.auth.AsMechanism())
		if got := outcome(who, err); got != test.want {
			t.Errorf("%s: %s, want %s", test.auth.User, got, test.want)
		}
		if failed := (*Error)(nil); errors.As(err, &failed) && failed.Message != test.message {
			t.Errorf("%s: the client is told %q, want %q", test.auth.User, failed.Message, test.message)
		}
	}
	for message, want := range map[string]string{
		"":                 "Invalid SASL/PLAIN response: expected 3 tokens, got 1",
		"\x00a\x00b\x00c":  "Invalid SASL/PLAIN response: expected 3 tokens, got 4",
		"\x00\x00lovelace": "no user name",
		"\x00ada\x00":      "no password",
	} {
		_, who, err := s.Begin(Plain).Step(t.Context(), []byte(message))
		if got := outcome(who, err); got != want {
			t.Errorf("%q: %s, want %s", message, got, want)
		}
	}
}

func TestPlainPasswordsWaitForProcessors(t *testing.T) {
	s := newServer(t)
	for range cap(s.hashing) {
		s.hashing <- struct{}{}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err := s.Begin(Plain).Step(ctx, []byte("\x00ada\x00lovelace")); !errors.Is(err, context.Canceled) {
		t.Errorf("a password is hashed beyond the limit: %v", err)
	}
}

// No error may contain a secret that the client has sent.
func TestErrorsHaveNoSecrets(t *testing.T) {
	s := newServer(t)
	for _, test := range [][2]string{
		{Plain, "\x00ada\x00SECRET"},
		{Plain, "\x00ada\x00SECRET\x00"},
		{Plain, "SECRET"},
		{SCRAMSHA256, "SECRET"},
		{SCRAMSHA256, "n,SECRET,n=x,r=y"},
	} {
		_, _, err := s.Begin(test[0]).Step(t.Context(), []byte(test[1]))
		if err == nil || strings.Contains(fmt.Sprintf("%v %+v", err, err), "SECRET") {
			t.Errorf("%s %q: %v", test[0], test[1], err)
		}
	}
}

func FuzzStep(f *testing.F) {
	f.Add(SCRAMSHA256, "n,,n=ada,r=abc", "c=biws,r=abc,p=AAAA")
	f.Add(SCRAMSHA512, "y,a=ada,n=a=2Cb,r=abc,tokenauth=true", "")
	f.Add(OAuthBearer, "n,,\x01auth=Bearer a.b.c\x01\x01", "\x01")
	s, err := New(Config{
		Users: &fakeUsers{}, Secret: secret, Now: func() time.Time { return noon },
		OAuth: &Verifier{VerifierConfig{Now: func() time.Time { return noon }, Keys: &KeySet{
			read: func(context.Context) ([]byte, error) { return []byte(`{"keys":[]}`), nil }, now: func() time.Time { return noon },
		}}},
	})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, mechanism, one, two string) {
		conversation := s.Begin(mechanism)
		if conversation == nil || mechanism == Plain {
			return
		}
		for _, message := range []string{one, two} {
			if _, who, _ := conversation.Step(t.Context(), []byte(message)); who != nil {
				t.Fatalf("authenticated as %+v", who)
			}
		}
	})
}
