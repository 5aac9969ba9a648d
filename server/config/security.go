package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Security configures encryption, authentication and authorisation. Without any of these settings
// every client may do everything.
type Security struct {
	// Listeners are the addresses for Kafka clients, in place of Listen and Advertise. See
	// [ParseListeners] for their form. Code should use [Config.ClientListeners].
	Listeners []Listener `yaml:"listeners" kafka:"listeners"`
	// AdvertisedListeners and ProtocolMap are Kafka's way to write two options of a listener:
	// NAME://host:port,... and NAME:PROTOCOL,...
	AdvertisedListeners string `yaml:"advertised-listeners" kafka:"advertised.listeners"`
	ProtocolMap         string `yaml:"listener-security-protocol-map" kafka:"listener.security.protocol.map"`

	// ExtraNames are names under which clients reach the node through a load balancer or a proxy.
	ExtraNames []string `yaml:"extra-names" help:"More host names and IP addresses of this node, such as a load balancer's; * stands for a name's first part. The console answers to them, and with secure the certificate has them."`

	// file with the certificate chain in PEM
	TLSCert string `yaml:"tls-cert" kafka:"ssl.keystore.location"`
	TLSKey  string `yaml:"tls-key"` // file with its private key in PEM
	// file with the authorities of clients' certificates
	TLSClientCA   string `yaml:"tls-client-ca" kafka:"ssl.truststore.location"`
	TLSClientAuth string `yaml:"tls-client-auth" kafka:"ssl.client.auth"` // none, requested, required
	// TLSPrincipalMapping makes a user's name of the subject of a client's certificate.
	TLSPrincipalMapping string `yaml:"tls-principal-mapping-rules" kafka:"ssl.principal.mapping.rules"`

	// SASLMechanisms are offered by listeners without mechanisms of their own. Empty: all that suit
	// the listener, see [Config.ClientListeners].
	SASLMechanisms []string `yaml:"sasl-mechanisms" kafka:"sasl.enabled.mechanisms"`
	// 0: sessions do not end
	ConnectionsMaxReauth time.Duration `yaml:"connections-max-reauth" kafka:"connections.max.reauth.ms"`

	OAuthJWKS             string        `yaml:"oauth-jwks" kafka:"sasl.oauthbearer.jwks.endpoint.url"` // URL or file
	OAuthIssuer           string        `yaml:"oauth-issuer" kafka:"sasl.oauthbearer.expected.issuer"`
	OAuthAudience         []string      `yaml:"oauth-audience" kafka:"sasl.oauthbearer.expected.audience"`
	OAuthScope            []string      `yaml:"oauth-scope" help:"The scopes that a token must have."`
	OAuthSubjectClaim     string        `yaml:"oauth-subject-claim" kafka:"sasl.oauthbearer.sub.claim.name"`
	OAuthScopeClaim       string        `yaml:"oauth-scope-claim" kafka:"sasl.oauthbearer.scope.claim.name"`
	OAuthClockSkew        time.Duration `yaml:"oauth-clock-skew" kafka:"sasl.oauthbearer.clock.skew.seconds"`
	TokenMaxLifetime      time.Duration `yaml:"token-max-lifetime" kafka:"delegation.token.max.lifetime.ms"`
	TokenExpiry           time.Duration `yaml:"token-expiry" kafka:"delegation.token.expiry.time.ms"`
	AuthenticationTimeout time.Duration `yaml:"authentication-timeout" help:"How long the TLS handshake and the login of a client may take together."`
	MaxUnauthenticated    int           `yaml:"max-unauthenticated" help:"The largest number of connections that have not logged in yet."`
	UnauthenticatedIP     int           `yaml:"max-unauthenticated-per-ip" help:"The same, from one address."`

	Authorize    bool     `yaml:"authorize" kafka:"authorizer.class.name" help:"Whether ACLs are enforced."`
	SuperUsers   []string `yaml:"super-users" separator:";" kafka:"super.users"` // User:admin;User:x
	AllowIfNoACL bool     `yaml:"allow-everyone-if-no-acl-found" kafka:"allow.everyone.if.no.acl.found"`

	// PeerTLS says whether brokers encrypt their connections and prove that they belong to the
	// cluster: off, optional (for the change of a running cluster), required. Empty: required with
	// Secure, and off without logins and ACLs. Other nodes with a peer port must set it.
	PeerTLS     string `yaml:"peer-tls" help:"TLS between nodes: off, optional (while a cluster changes) or required. Empty: required with secure, and off without logins and ACLs. Other nodes with a peer port must set it."`
	PeerTLSCert string `yaml:"peer-tls-cert" help:"The file with the certificate that this node shows to the others, in PEM."`
	PeerTLSKey  string `yaml:"peer-tls-key" help:"The file with its private key."`
	PeerTLSCA   string `yaml:"peer-tls-ca" help:"File with the CAs of peer certificates."`
	// PeerTLSNames recognises the certificates of brokers by their DNS names and URIs, because the
	// CA may also sign those of clients: {id} stands for the node id, * for any one part. By
	// default it is balsa://broker/{id}.
	PeerTLSNames []string `yaml:"peer-tls-names" help:"How certificates name a node: {id} is its id, * any one part. Empty: balsa://broker/{id}."`
	// Secure makes the certificates and the first user at the first start: TLS, SASL and ACLs
	// without further settings.
	Secure bool `yaml:"secure"`
}

// The values of Security.PeerTLS.
const (
	PeerTLSOff      = "off"
	PeerTLSOptional = "optional"
	PeerTLSRequired = "required"
)

func defaultSecurity() Security {
	return Security{
		TLSClientAuth: ClientAuthNone, TLSPrincipalMapping: "DEFAULT",
		OAuthSubjectClaim: "sub", OAuthScopeClaim: "scope", OAuthClockSkew: 30 * time.Second,
		TokenMaxLifetime: 7 * 24 * time.Hour, TokenExpiry: 24 * time.Hour,
		AuthenticationTimeout: 30 * time.Second, MaxUnauthenticated: 1000, UnauthenticatedIP: 500,
	}
}

// HasLogins reports whether the node enforces ACLs, or has a listener that asks for a login.
func (c *Config) HasLogins() bool {
	return c.Secure || c.Authorize ||
		slices.ContainsFunc(c.ClientListeners(), func(l Listener) bool { return l.Authenticates() })
}

// PeerTLSMode returns PeerTLS with its default filled in.
func (c *Config) PeerTLSMode() string {
	switch {
	case c.PeerTLS != "":
		return c.PeerTLS
	case c.Secure:
		return PeerTLSRequired
	}
	return PeerTLSOff
}

// ClientListeners returns the listeners with all their fields: those of Listeners or, without any,
// one for Listen and Advertise. That one speaks TLS if a tls- setting is set, and SASL if there are
// mechanisms; with Secure it does both. It is named after its protocol.
//
// A listener without mechanisms offers SCRAM, with TLS also PLAIN, and OAUTHBEARER if OAuthJWKS is
// set. PLAIN sends the password itself, so a listener without TLS offers it only if told so.
//
// The configuration must be valid.
func (c *Config) ClientListeners() []Listener {
	listeners := slices.Clone(c.Listeners)
	if len(listeners) == 0 {
		protocol := Plaintext
		tls := c.TLSCert != "" || c.TLSClientCA != "" || cmp.Or(c.TLSClientAuth, ClientAuthNone) != ClientAuthNone || c.Secure
		sasl := len(c.SASLMechanisms) > 0 || c.Secure
		switch {
		case tls && sasl:
			protocol = SASLSSL
		case tls:
			protocol = SSL
		case sasl:
			protocol = SASLPlaintext
		}
		listeners = []Listener{{Name: protocol, Protocol: protocol, Address: c.Listen, Advertise: c.Advertise}}
	}
	advertised, _ := ParseListeners(c.AdvertisedListeners)
	protocolOf, _ := parseProtocolMap(c.ProtocolMap)
	for i := range listeners {
		l := &listeners[i]
		for _, a := range advertised {
			if a.Name == l.Name && l.Advertise == "" {
				l.Advertise = a.Address
			}
		}
		l.Advertise = cmp.Or(l.Advertise, l.Address)
		l.Protocol = cmp.Or(l.Protocol, protocolOf[l.Name], protocolName(l.Name))
		if l.TLS() {
			l.Cert, l.Key = cmp.Or(l.Cert, c.TLSCert), cmp.Or(l.Key, c.TLSKey)
			l.ClientCA, l.ClientAuth = cmp.Or(l.ClientCA, c.TLSClientCA), cmp.Or(l.ClientAuth, c.TLSClientAuth)
		}
		if l.SASL() && len(l.Mechanisms) == 0 {
			l.Mechanisms = c.mechanismsFor(l)
		}
	}
	return listeners
}

// mechanismsFor returns the mechanisms of a listener that names none.
func (c *Config) mechanismsFor(l *Listener) []string {
	if len(c.SASLMechanisms) > 0 {
		return c.SASLMechanisms
	}
	offered := []string{SCRAMSHA256, SCRAMSHA512}
	if l.TLS() {
		offered = append(offered, Plain)
	}
	if c.OAuthJWKS != "" {
		offered = append(offered, OAuthBearer)
	}
	return offered
}

// parseProtocolMap parses NAME:PROTOCOL,...
func parseProtocolMap(s string) (map[string]string, error) {
	byName := map[string]string{}
	for item := range strings.SplitSeq(s, ",") {
		if item = strings.TrimSpace(item); item == "" {
			continue
		}
		name, protocol, ok := strings.Cut(item, ":")
		if !ok {
			return nil, fmt.Errorf("%q: must be NAME:PROTOCOL, such as OUTSIDE:%s", item, SASLSSL)
		}
		byName[strings.ToUpper(name)] = protocolName(protocol)
	}
	return byName, nil
}
