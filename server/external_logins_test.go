package server

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"balsa/internal/testenv"
	"balsa/protocol/tagged"
	"balsa/server/auth/clusterca"
	"balsa/server/auth/tlsfiles"
	"balsa/server/config"
	"balsa/server/control/membership"
	"balsa/server/metadata"
)

// outsiders is a secure node that also takes the tokens of an identity provider and the
// certificates of another CA. Both end at end.
type outsiders struct {
	*testFrontEnds
	signer jose.Signer
	ca     *testenv.CA
	end    time.Time
}

func newOutsiders(t *testing.T, superUsers ...string) *outsiders {
	o := &outsiders{testFrontEnds: &testFrontEnds{T: t}, ca: testenv.NewCA(t, "company")}
	o.end = time.Now().Add(time.Hour).Truncate(time.Second)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	o.check(err)
	o.signer, err = jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: "k"}}, nil)
	o.check(err)
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: &key.PublicKey, KeyID: "k"}}})
	o.check(err)
	dir := t.TempDir()
	cert, certKey := o.ca.Issue(t, testenv.CertOptions{})
	o.server, o.logged = runServer(t, "SASL_PLAINTEXT://127.0.0.1:0 SSL://127.0.0.1:0", func(c *config.Config) {
		c.Secure, c.SuperUsers = true, superUsers
		c.OAuthJWKS, c.OAuthClockSkew = testenv.WritePrivateFile(t, dir, "jwks", keys), 0
		c.TLSCert = testenv.WritePrivateFile(t, dir, "cert", cert)
		c.TLSKey = testenv.WritePrivateFile(t, dir, "key", certKey)
		c.TLSClientCA, c.TLSClientAuth = testenv.WritePrivateFile(t, dir, "ca", o.ca.PEM), config.ClientAuthRequired
		c.TLSPrincipalMapping = "RULE:^CN=chief$/admin/,RULE:^CN=guest$/ANONYMOUS/,RULE:^CN=(.*)$/$1/"
	})
	return o
}

// client returns a client of a listener.
func (o *outsiders) client(listener int, option kgo.Opt) *kgo.Broker {
	address := o.server.frontEnds.listeners[listener].sockets[0].Addr().(*net.TCPAddr)
	client, err := kgo.NewClient(kgo.SeedBrokers(address.String()), kgo.RequestRetries(0), option)
	o.check(err)
	o.Cleanup(client.Close)
	return client.SeedBrokers()[0]
}

func (o *outsiders) login(mechanism sasl.Mechanism) *kgo.Broker {
	return o.client(0, kgo.SASL(mechanism))
}

func (o *outsiders) withToken(name string) *kgo.Broker {
	token, err := jwt.Signed(o.signer).Claims(map[string]any{"sub": name, "exp": o.end.Unix()}).Serialize()
	o.check(err)
	return o.login(oauth.Auth{Token: token}.AsMechanism())
}

func (o *outsiders) withCertificate(name string) *kgo.Broker {
	pair, err := tls.X509KeyPair(o.ca.Issue(o,
		testenv.CertOptions{Subject: pkix.Name{CommonName: name}, NotAfter: o.end}))
	o.check(err)
	return o.client(1, kgo.DialTLSConfig(&tls.Config{RootCAs: o.ca.Pool(), Certificates: []tls.Certificate{pair}}))
}

// standing tells whether a client is an administrator, another user, or cannot log in.
func (o *outsiders) standing(client *kgo.Broker) string {
	switch resp, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(o.Context(), client); {
	case err != nil:
		return "refused"
	case resp.ErrorCode != 0:
		return "user"
	}
	return "administrator"
}

// create has a client create a delegation token or an access key. An empty owner is the client.
func (o *outsiders) create(client *kgo.Broker, accessKey bool, owner string) *kmsg.CreateDelegationTokenResponse {
	o.Helper()
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	if req.OwnerPrincipalName = &owner; accessKey {
		req.UnknownTags.Set(tagged.AccessKey, nil)
	}
	resp, err := req.RequestWith(o.Context(), client)
	o.check(err)
	o.check(kerr.ErrorForCode(resp.ErrorCode))
	return resp
}

func TestReservedNamesOfTokensAndCertificates(t *testing.T) {
	for superUsers, want := range map[string]string{
		"":                          "refused refused user",
		"User:admin User:ANONYMOUS": "administrator refused user",
	} {
		o := newOutsiders(t, strings.Fields(superUsers)...)
		for kind, as := range map[string]func(string) *kgo.Broker{"token": o.withToken, "certificate": o.withCertificate} {
			got := fmt.Sprint(o.standing(as("admin")), " ", o.standing(as("ANONYMOUS")), " ", o.standing(as("carol")))
			if got != want {
				t.Errorf("super-users %q: a %s of admin, ANONYMOUS and carol: %s, want %s", superUsers, kind, got, want)
			}
		}
		if chief, guest := o.standing(o.withCertificate("chief")), o.standing(o.withCertificate("guest")); chief !=
			"administrator" || guest == "refused" {
			t.Errorf("super-users %q: rules that spell out admin and ANONYMOUS: %s and %s", superUsers, chief, guest)
		}
	}
}

func TestCertificateOfTheClustersCAMayBeAdmin(t *testing.T) {
	o := newOutsiders(t)
	clusterCA, err := clusterca.In(o.server.config.DataDir).Load()
	o.check(err)
	text, err := clusterCA.Marshal()
	o.check(err)
	ca, err := tls.X509KeyPair(text, text)
	o.check(err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "admin"}, NotAfter: o.end}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.Leaf, ca.Leaf.PublicKey, ca.PrivateKey)
	o.check(err)
	cert, err := x509.ParseCertificate(der)
	o.check(err)
	mapping, err := tlsfiles.ParseMapping(o.server.config.TLSPrincipalMapping)
	o.check(err)
	if who, err := o.server.principalOf(cert, mapping, false); who.Name != "admin" {
		t.Errorf("%v, %v", who, err)
	}
}

// No secret that a client gets for itself outlasts its token or certificate.
func TestSecretsEndWithTheLogin(t *testing.T) {
	o := newOutsiders(t, "User:root", "User:ops")
	o.setPassword("ops", "secret")
	o.setPassword("mailer", "secret")
	withPassword := o.login(scram.Auth{User: "ops", Pass: "secret"}.AsSha256Mechanism())
	lasting := o.create(withPassword, false, "")
	if key := o.create(withPassword, true, ""); key.ExpiryTimestamp != metadata.Never {
		t.Errorf("the key of a login with a password ends at %d", key.ExpiryTimestamp)
	}
	clients := map[string]*kgo.Broker{"token": o.withToken("ops"), "certificate": o.withCertificate("ops")}
	for kind, client := range clients {
		key, token := o.create(client, true, ""), o.create(client, false, "")
		for _, made := range []*kmsg.CreateDelegationTokenResponse{key, token, o.create(client, false, "mailer")} {
			o.wantEnd(kind, made)
		}
		if other := o.create(client, true, "mailer"); other.ExpiryTimestamp != metadata.Never {
			t.Errorf("%s: the key for a service ends at %d", kind, other.ExpiryTimestamp)
		}
		described, err := kmsg.NewPtrDescribeDelegationTokenRequest().RequestWith(t.Context(), client)
		o.check(err)
		secrets := map[string]int{}
		for _, d := range described.TokenDetails {
			secrets[d.TokenID] = len(d.HMAC)
		}
		if n, listed := secrets[lasting.TokenID]; !listed || n > 0 || secrets[token.TokenID] == 0 {
			t.Errorf("%s: sees %d bytes of a lasting secret, and %d of its own", kind, n, secrets[token.TokenID])
		}
	}
	clients["delegation token"] = o.login(scram.Auth{
		User: lasting.TokenID, Pass: base64.StdEncoding.EncodeToString(lasting.HMAC), IsToken: true,
	}.AsSha256Mechanism())
	for kind, client := range clients {
		before := string(o.server.Image().SCRAM["ops"][metadata.SCRAMSHA256].StoredKey)
		err := membership.SetPassword(t.Context(), client, "ops", "mine")
		if err == nil || string(o.server.Image().SCRAM["ops"][metadata.SCRAMSHA256].StoredKey) != before {
			t.Errorf("%s: sets its own password: %v", kind, err)
		}
		o.check(membership.SetPassword(t.Context(), client, "mailer", "other"))
	}
	o.check(membership.SetPassword(t.Context(), withPassword, "ops", "mine"))
}

// wantEnd checks that a token or a key ends with the login, however its owner tries to prolong it.
func (o *outsiders) wantEnd(kind string, made *kmsg.CreateDelegationTokenResponse) {
	stored := o.server.Image().Tokens[made.TokenID]
	year := (365 * 24 * time.Hour).Milliseconds()
	o.request(made.PrincipalName, &kmsg.RenewDelegationTokenRequest{HMAC: stored.Handle(), RenewTimeMillis: year})
	o.request(made.PrincipalName, &kmsg.ExpireDelegationTokenRequest{HMAC: stored.Handle(), ExpiryPeriodMillis: year})
	stored = o.server.Image().Tokens[made.TokenID]
	if stored.Expired(o.end.Add(-time.Minute)) || !stored.Expired(o.end.Add(time.Minute)) {
		o.Errorf("%s: a secret of %s (access key: %v) ends at %v, the login at %v",
			kind, made.PrincipalName, stored.IsAccessKey(), time.UnixMilli(stored.ExpiryTime), o.end)
	}
}
