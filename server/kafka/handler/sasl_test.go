package handler

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"balsa/internal/bytepool"
	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/auth/sasl"
	"balsa/server/metadata"
)

// saslWorld is a world whose connection came by a listener with SASL. Its users are ada and grace,
// and ada has a delegation token.
type saslWorld struct {
	*world
	logged bytes.Buffer
}

func newSASLWorld(t *testing.T) *saslWorld {
	t.Helper()
	w := &saslWorld{world: newWorld(t)}
	for user, password := range map[string]string{"ada": "lovelace", "grace": "hopper"} {
		w.image.SCRAM[user] = map[int8]metadata.SCRAMCredential{}
		for _, mechanism := range []string{sasl.SCRAMSHA256, sasl.SCRAMSHA512} {
			c, err := sasl.NewCredential(mechanism, password, []byte("salt"), 4096)
			if err != nil {
				t.Fatal(err)
			}
			w.image.SCRAM[user][mechanismNumber(mechanism)] = metadata.SCRAMCredential{
				Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: int32(c.Iterations),
			}
		}
	}
	end := time.Now().Add(time.Hour).UnixMilli()
	w.image.Tokens["id"] = metadata.DelegationToken{
		ID: "id", HMAC: []byte("hmac"), Owner: acl.User("ada"), ExpiryTime: end, MaxTime: end,
	}
	server, err := sasl.New(
		sasl.Config{Users: NewUsers(w, time.Now), Secret: func() []byte { return nil }, Now: time.Now},
	)
	if err != nil {
		t.Fatal(err)
	}
	w.broker.SASL = &SASL{
		Server: server, FailureDelay: DefaultFailureDelay, MaxReceive: DefaultMaxReceive, Now: time.Now,
		Audit: access.NewAudit(slog.New(slog.NewTextHandler(&w.logged, nil)), time.Now),
	}
	w.connect()
	return w
}

func (w *saslWorld) connect() {
	w.session = w.dispatcher.Open(Connection{
		Host: "/127.0.0.1", Listener: "OUTSIDE", Mechanisms: []string{sasl.SCRAMSHA256, sasl.SCRAMSHA512, sasl.Plain},
	})
}

// refused starts a request and returns the error that closes the connection.
func (w *saslWorld) refused(req kmsg.Request) error {
	_, err := w.session.Start(w.t.Context(), frameOf(w.t, kmsg.NewRequestFormatter().AppendRequest(nil, req, 1), false))
	return err
}

func frameOf(t testing.TB, raw []byte, bare bool) *protocol.Frame {
	t.Helper()
	reader := protocol.NewFrameReader(bytes.NewReader(raw), new(bytepool.Pool), 100<<20)
	reader.Expect(100<<20, bare)
	frame, err := reader.Next()
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

func (w *saslWorld) handshake(version int16, mechanism string) *kmsg.SASLHandshakeResponse {
	w.t.Helper()
	req := kmsg.NewPtrSASLHandshakeRequest()
	req.Version, req.Mechanism = version, mechanism
	return ask[*kmsg.SASLHandshakeResponse](w.world, req)
}

func (w *saslWorld) message(version int16, message string) *kmsg.SASLAuthenticateResponse {
	w.t.Helper()
	req := kmsg.NewPtrSASLAuthenticateRequest()
	req.Version, req.SASLAuthBytes = version, []byte(message)
	return ask[*kmsg.SASLAuthenticateResponse](w.world, req)
}

// login authenticates with PLAIN.
func (w *saslWorld) login(user, password string) *kmsg.SASLAuthenticateResponse {
	w.t.Helper()
	if resp := w.handshake(1, sasl.Plain); resp.ErrorCode != 0 {
		w.t.Fatalf("SaslHandshake: %v", kerr.ErrorForCode(resp.ErrorCode))
	}
	return w.message(2, "\x00"+user+"\x00"+password)
}

func (w *saslWorld) caller() string {
	c := w.session.Caller("test")
	return fmt.Sprintf("%s from %s by %s, token %v, authenticated %v", c.Principal, c.Host, c.Listener, c.Token, w.session.Authenticated())
}

func TestOnlyAuthenticationBeforeAuthentication(t *testing.T) {
	w := newSASLWorld(t)
	if got, want := w.caller(), "User:ANONYMOUS from /127.0.0.1 by OUTSIDE, token false, authenticated false"; got != want {
		t.Errorf("caller is %s, want %s", got, want)
	}
	if resp := ask[*kmsg.ApiVersionsResponse](w.world, kmsg.NewPtrApiVersionsRequest()); resp.ErrorCode != 0 {
		t.Errorf("ApiVersions: %v", kerr.ErrorForCode(resp.ErrorCode))
	}
	w.handshake(1, sasl.SCRAMSHA256)
	for _, a := range apis() {
		w.connect()
		req := a.key.Request()
		req.SetVersion(a.max)
		early := w.refused(req)
		if allowed := a.key == kmsg.ApiVersions || a.key == kmsg.SASLHandshake; (early == nil) != allowed || !allowed && !errors.Is(early, ErrNotAuthenticated) {
			t.Errorf("%s first: %v", a.key.Name(), early)
		}
		w.connect()
		w.handshake(1, sasl.SCRAMSHA256)
		during := w.refused(req)
		if allowed := a.key == kmsg.SASLAuthenticate; (during == nil) != allowed || !allowed && !errors.Is(during, ErrNotAuthenticated) {
			t.Errorf("%s after SaslHandshake: %v", a.key.Name(), during)
		}
	}
}

func TestSCRAMOverSaslAuthenticate(t *testing.T) {
	for _, test := range []struct {
		auth scram.Auth
		want string
	}{
		{scram.Auth{User: "ada", Pass: "lovelace"}, "User:ada from /127.0.0.1 by OUTSIDE, token false, authenticated true"},
		{scram.Auth{User: "id", Pass: "aG1hYw==", IsToken: true}, "User:ada from /127.0.0.1 by OUTSIDE, token true, authenticated true"},
	} {
		w := newSASLWorld(t)
		mechanism := test.auth.AsSha512Mechanism()
		client, message, err := mechanism.Authenticate(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		w.handshake(1, mechanism.Name())
		for done := false; !done; {
			resp := w.message(2, string(message))
			if resp.ErrorCode != 0 {
				t.Fatalf("%v: %s", kerr.ErrorForCode(resp.ErrorCode), *resp.ErrorMessage)
			}
			if done, message, err = client.Challenge(resp.SASLAuthBytes); err != nil {
				t.Fatal(err)
			}
			if (resp.SessionLifetimeMillis > 0) != (done && test.auth.IsToken) {
				t.Errorf("the session ends after %d ms", resp.SessionLifetimeMillis)
			}
		}
		if got := w.caller(); got != test.want {
			t.Errorf("caller is %s, want %s", got, test.want)
		}
		if resp := ask[*kmsg.MetadataResponse](w.world, kmsg.NewPtrMetadataRequest()); len(resp.Brokers) != 2 {
			t.Errorf("Metadata lists %d brokers", len(resp.Brokers))
		}
		// Kafka answers these, too, if the session has no end.
		if resp := w.handshake(1, sasl.Plain); !test.auth.IsToken && resp.ErrorCode != kerr.IllegalSaslState.Code {
			t.Errorf("another SaslHandshake: %v", kerr.ErrorForCode(resp.ErrorCode))
		}
	}
}

func TestMessagesWithoutHeader(t *testing.T) {
	w := newSASLWorld(t)
	send := func(message string) string {
		t.Helper()
		if _, bare := w.session.Expects(100 << 20); !bare {
			t.Fatal("a request header is expected")
		}
		p, err := w.session.Start(t.Context(), frameOf(t, append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...), true))
		if err != nil {
			t.Fatal(err)
		}
		reply := p.Finish(t.Context())
		return string(encoded(t, p, &reply))
	}
	w.handshake(0, sasl.Plain)
	if got := send("\x00ada\x00lovelace"); got != "\x00\x00\x00\x00" || !w.session.Authenticated() {
		t.Errorf("answer %q, authenticated %v", got, w.session.Authenticated())
	}
	if _, bare := w.session.Expects(100 << 20); bare {
		t.Error("after the authentication no header is expected")
	}
	w.connect()
	w.handshake(0, sasl.Plain)
	if got := send("\x00ada\x00x"); got != "" || w.session.Authenticated() || !errors.Is(w.session.Ended(), ErrAuthentication) {
		t.Errorf("after a wrong password: answer %q, authenticated %v, ended %v", got, w.session.Authenticated(), w.session.Ended())
	}
}

func TestFailedAuthentication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSASLWorld(t)
		begin := time.Now()
		resp := w.login("ada", "SECRET")
		if resp.ErrorCode != kerr.SaslAuthenticationFailed.Code || *resp.ErrorMessage != "Authentication failed: Invalid username or password" {
			t.Errorf("%v: %s", kerr.ErrorForCode(resp.ErrorCode), *resp.ErrorMessage)
		}
		if d := time.Since(begin); d != DefaultFailureDelay {
			t.Errorf("answered after %v", d)
		}
		if err := w.session.Ended(); !errors.Is(err, ErrAuthentication) || w.session.Authenticated() {
			t.Errorf("the connection goes on: %v", err)
		}
		if err := w.refused(kmsg.NewPtrSASLHandshakeRequest()); !errors.Is(err, ErrAuthentication) {
			t.Errorf("another request: %v", err)
		}
		if logged := w.logged.String(); strings.Contains(logged, "SECRET") || !strings.Contains(logged, "user=ada") || !strings.Contains(logged, "wrong password") {
			t.Errorf("logged: %s", logged)
		}

		w.connect()
		w.handshake(1, sasl.SCRAMSHA256)
		w.message(2, "n,,n=nobody,r=abc")
		resp = w.message(2, "c=biws,r=abc,p=AAAA")
		const want = "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256"
		if resp.ErrorCode != kerr.SaslAuthenticationFailed.Code || *resp.ErrorMessage != want {
			t.Errorf("%v: %s", kerr.ErrorForCode(resp.ErrorCode), *resp.ErrorMessage)
		}

		w.connect()
		unsupported := w.handshake(1, "GSSAPI")
		if got := strings.Join(unsupported.SupportedMechanisms, " "); unsupported.ErrorCode != kerr.UnsupportedSaslMechanism.Code ||
			got != "SCRAM-SHA-256 SCRAM-SHA-512 PLAIN" || w.session.Ended() == nil {
			t.Errorf("GSSAPI: %v, supported: %s, ended: %v", kerr.ErrorForCode(unsupported.ErrorCode), got, w.session.Ended())
		}
	})
}

func TestAuthenticationAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSASLWorld(t)
		w.broker.SASL.MaxReauth = time.Minute
		login := func(user, password string) string {
			t.Helper()
			resp := w.login(user, password)
			if resp.ErrorCode != 0 {
				return *resp.ErrorMessage
			}
			return fmt.Sprintf("%d ms", resp.SessionLifetimeMillis)
		}
		metadata := func() error { return w.refused(kmsg.NewPtrMetadataRequest()) }
		if got := login("ada", "lovelace"); got != "60000 ms" {
			t.Errorf("first login: %s", got)
		}
		time.Sleep(time.Minute - time.Nanosecond)
		if err := metadata(); err != nil {
			t.Errorf("at the end of the session: %v", err)
		}
		time.Sleep(time.Nanosecond)
		if err := metadata(); !errors.Is(err, ErrSessionExpired) {
			t.Errorf("after the session: %v", err)
		}
		if got := login("ada", "lovelace"); got != "60000 ms" || metadata() != nil {
			t.Errorf("second login: %s", got)
		}
		if resp := w.handshake(1, sasl.Plain); resp.ErrorCode != kerr.IllegalSaslState.Code {
			t.Errorf("two logins within a second: %v", kerr.ErrorForCode(resp.ErrorCode))
		}
		time.Sleep(time.Second)
		if got, want := login("grace", "hopper"), "Cannot change principals during re-authentication from User.ada: User.grace"; got != want {
			t.Errorf("as another user: %s", got)
		}
		w.connect()
		login("ada", "lovelace")
		w.handshake(1, sasl.SCRAMSHA256)
		const want = "SASL mechanism 'SCRAM-SHA-256' requested by client is not supported for re-authentication of mechanism 'PLAIN'"
		if resp := w.message(2, "n,,n=ada,r=abc"); resp.ErrorMessage == nil || *resp.ErrorMessage != want {
			t.Errorf("with another mechanism: %+v", resp)
		}
	})
}

func TestLimitsBeforeAuthentication(t *testing.T) {
	w := newSASLWorld(t)
	const listener = 100 << 20
	expect := func(when string, want int) {
		t.Helper()
		if got, _ := w.session.Expects(listener); got != want {
			t.Errorf("%s a request may have %d bytes, want %d", when, got, want)
		}
	}
	expect("at first", maxSmallRequest)
	w.session.sasl.running = &saslAttempt{mechanism: sasl.OAuthBearer}
	expect("with a token", DefaultMaxReceive)
	w.session.sasl.running = nil
	for range maxSASLRequests {
		if err := w.refused(kmsg.NewPtrApiVersionsRequest()); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.refused(kmsg.NewPtrApiVersionsRequest()); !errors.Is(err, ErrNotAuthenticated) {
		t.Errorf("request %d: %v", maxSASLRequests+1, err)
	}
	w.connect()
	w.login("ada", "lovelace")
	expect("after the authentication", listener)
}

func TestSampleOfUsers(t *testing.T) {
	w, now := newSASLWorld(t), time.Now()
	users := NewUsers(w, func() time.Time { return now })
	salt := func() string {
		c, _ := users.Sample(sasl.SCRAMSHA256, 4)
		return string(c.Salt)
	}
	if got := salt(); got != "salt" {
		t.Errorf("sample has the salt %q", got)
	}
	w.image.SCRAM, w.image.Version = map[string]map[int8]metadata.SCRAMCredential{}, 7
	if got := salt(); got != "salt" {
		t.Errorf("all users are read again at once: %q", got)
	}
	now = now.Add(sampleAge)
	if got := salt(); got != "" {
		t.Errorf("sample has the salt %q of a user who is gone", got)
	}
	if _, ok := users.Token("id", sasl.SCRAMSHA256); !ok {
		t.Error("the token is unknown")
	}
	now = now.Add(time.Hour)
	if _, ok := users.Token("id", sasl.SCRAMSHA256); ok {
		t.Error("an expired token is valid")
	}
}

func TestSessionWithoutSASL(t *testing.T) {
	w := newWorld(t)
	w.session = w.dispatcher.Open(Connection{Host: "/127.0.0.1", Listener: "SSL", Principal: acl.User("CN=ada")})
	if c := w.session.Caller("x"); c.Principal != acl.User("CN=ada") || !w.session.Authenticated() || w.session.Ended() != nil {
		t.Errorf("caller %+v", c)
	}
	if limit, bare := w.session.Expects(100); limit != 100 || bare {
		t.Errorf("expects %d bytes, bare %v", limit, bare)
	}
	w.start(context.Background(), kmsg.NewPtrMetadataRequest())
}

func TestSilentConnectionCountsForItsUser(t *testing.T) {
	w := newSASLWorld(t)
	w.broker.MaxConnections = func() int { return 6 }
	for n := 1; n <= 6; n++ {
		w.connect()
		w.login("ada", "lovelace")
		if err := w.session.Ended(); err != nil != (n == 6) {
			t.Errorf("connection %d of 6: %v", n, err)
		}
	}
}
