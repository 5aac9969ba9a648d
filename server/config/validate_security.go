package config

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
)

// listenerName is what Kafka allows as the name of a listener.
var listenerName = regexp.MustCompile(`^[A-Z0-9_-]{1,100}$`)

// hostName matches the names that a certificate can have.
var hostName = regexp.MustCompile(`^(\*\.)?[\w-]{1,63}(\.[\w-]{1,63})*$`)

const (
	maxHostName   = 253
	maxExtraNames = 100 // Java refuses a certificate that is larger than 32 KiB
)

func (c *Config) validateListeners(v *validation) {
	if len(c.Listeners) == 0 {
		c.validateAddresses(v)
		c.validateTLS(v, "listen", &c.ClientListeners()[0])
		return
	}
	standard := Default()
	v.check(c.Listen == standard.Listen, "listen: %q: is not used when listeners is set; add it there as PLAINTEXT://%s", c.Listen, c.Listen)
	v.check(c.Advertise == "", "advertise: %q: is not used when listeners is set; give the listener the option advertise=%s", c.Advertise, c.Advertise)
	names, addresses, encrypted := map[string]bool{}, map[string]bool{}, false
	for _, l := range c.ClientListeners() {
		at := "listeners: " + l.Name
		v.check(listenerName.MatchString(l.Name), "listeners: %q: a name consists of letters, digits, - and _", l.Name)
		v.check(!names[l.Name], "%s: the name appears more than once", at)
		v.check(!addresses[l.Address] || strings.HasSuffix(l.Address, ":0"), "%s: the address %s appears more than once", at, l.Address)
		names[l.Name], addresses[l.Address] = true, true
		encrypted = encrypted || l.TLS()
		c.validateListener(v, at, &l)
	}
	v.check(encrypted || c.TLSCert == "", "tls-cert: %s: no listener uses it; give one the option protocol=%s", c.TLSCert, SASLSSL)
	c.validateKafkaForms(v, names)
}

func (c *Config) validateListener(v *validation, at string, l *Listener) {
	_, port, ok := v.address(at, l.Address, 0)
	if h, _, fine := v.address(at+": advertise", l.Advertise, 0); ok && fine {
		v.check(!wildcard(h), "%s: advertise must be set when the address is %q, because clients cannot connect to a wildcard address "+
			"(for example advertise=myhost:%s)", at, l.Address, port)
	}
	if !slices.Contains(protocols(), l.Protocol) {
		if l.Protocol == l.Name {
			v.fail("%s: needs a protocol, such as protocol=%s%s", at, SASLSSL, suggest(l.Name, protocols()))
		} else {
			v.fail("%s: unknown protocol %q%s", at, l.Protocol, suggest(l.Protocol, protocols()))
		}
		return
	}
	v.check(l.SASL() || len(l.Mechanisms) == 0, "%s: mechanisms need the protocol %s or %s, not %s", at, SASLSSL, SASLPlaintext, l.Protocol)
	v.check(l.TLS() || l.Cert+l.Key+l.ClientCA+l.ClientAuth == "", "%s: tls- options need the protocol %s or %s, not %s", at, SSL, SASLSSL, l.Protocol)
	for _, m := range l.Mechanisms {
		v.mechanism(at, m)
	}
	c.validateTLS(v, at, l)
}

// validateTLS checks that a listener with TLS has the files that it needs.
func (c *Config) validateTLS(v *validation, at string, l *Listener) {
	if !l.TLS() || c.Secure {
		return
	}
	v.check(l.Cert != "", "%s: the protocol %s needs a certificate: set tls-cert and tls-key", at, l.Protocol)
	v.check(l.Cert == "" || l.Key != "", "%s: the certificate %s needs its private key: set tls-key", at, l.Cert)
	v.check(slices.Contains(clientAuths(), l.ClientAuth), "%s: unknown tls-client-auth %q%s", at, l.ClientAuth, suggest(l.ClientAuth, clientAuths()))
	v.check(l.ClientAuth == ClientAuthNone || l.ClientCA != "",
		"%s: tls-client-auth=%s needs the authorities that sign clients' certificates: set tls-client-ca", at, l.ClientAuth)
}

// validateKafkaForms checks the settings that give options to listeners by name.
func (c *Config) validateKafkaForms(v *validation, names map[string]bool) {
	known := slices.Sorted(maps.Keys(names))
	advertised, err := ParseListeners(c.AdvertisedListeners)
	if err != nil {
		v.fail("advertised-listeners: %w", err)
	}
	for _, a := range advertised {
		v.check(names[a.Name], "advertised-listeners: no listener is called %s%s", a.Name, suggest(a.Name, known))
	}
	// Like Kafka's, the map may have names that are not used here: brokers share it.
	if _, err := parseProtocolMap(c.ProtocolMap); err != nil {
		v.fail("listener-security-protocol-map: %w", err)
	}
}

func (s *Security) validate(v *validation) {
	v.check(s.TLSKey == "" || s.TLSCert != "", "tls-key: %s: needs the certificate of this key: set tls-cert", s.TLSKey)
	for _, name := range s.ExtraNames {
		v.check(len(name) <= maxHostName && hostName.MatchString(name) || net.ParseIP(name) != nil,
			"extra-names: %q: must be a host name in ASCII or an IP address, without a scheme or a port", name)
	}
	v.check(len(s.ExtraNames) <= maxExtraNames, "extra-names: %d names: at most %d fit into a certificate",
		len(s.ExtraNames), maxExtraNames)
	v.word("tls-client-auth", s.TLSClientAuth, clientAuths())
	for _, m := range s.SASLMechanisms {
		v.mechanism("sasl-mechanisms", m)
	}
	v.check(s.ConnectionsMaxReauth >= 0, "connections-max-reauth: %v: must not be negative; 0 sets no bound", s.ConnectionsMaxReauth)
	if u, err := url.Parse(s.OAuthJWKS); err != nil || u.Scheme != "" && !slices.Contains([]string{"http", "https", "file"}, u.Scheme) {
		v.fail("oauth-jwks: %q: must be a file or an http address", withoutUser(s.OAuthJWKS))
	}
	v.check(s.OAuthSubjectClaim != "", "oauth-subject-claim: must not be empty")
	v.check(s.OAuthClockSkew >= 0, "oauth-clock-skew: %v: must not be negative", s.OAuthClockSkew)
	v.check(s.TokenMaxLifetime >= time.Millisecond, "token-max-lifetime: %v: must be at least 1ms", s.TokenMaxLifetime)
	v.check(s.TokenExpiry >= time.Millisecond, "token-expiry: %v: must be at least 1ms", s.TokenExpiry)
	v.positive("authentication-timeout", s.AuthenticationTimeout)
	v.atLeast("max-unauthenticated", int64(s.MaxUnauthenticated), 1)
	v.atLeast("max-unauthenticated-per-ip", int64(s.UnauthenticatedIP), 1)
	for _, u := range s.SuperUsers {
		kind, name, ok := strings.Cut(u, ":")
		v.check(ok && kind != "" && name != "", "super-users: %q: must be User:NAME", u)
		// A list that a template has turned into text would be one principal that nobody has.
		v.check(!strings.ContainsAny(kind, "[]{}\"' \t"), "super-users: %q: is no principal; write User:NAME, and separate several with ;", u)
	}
	s.validatePeerTLS(v)
}

func (s *Security) validatePeerTLS(v *validation) {
	if s.PeerTLS != "" {
		v.word("peer-tls", s.PeerTLS, []string{PeerTLSOff, PeerTLSOptional, PeerTLSRequired})
	}
	if s.PeerTLS == "" || s.PeerTLS == PeerTLSOff || s.Secure {
		return
	}
	for _, file := range []struct{ name, value string }{{"peer-tls-cert", s.PeerTLSCert}, {"peer-tls-key", s.PeerTLSKey}, {"peer-tls-ca", s.PeerTLSCA}} {
		v.check(file.value != "", "%s: must be set when peer-tls is %s", file.name, s.PeerTLS)
	}
}

// CheckPeerPort refuses a peer port that is open by mere omission on a node that guards its other ports.
// It is no part of Validate, because it needs the settings that the data directory remembers.
func (c *Config) CheckPeerPort() error {
	if c.PeerTLS != "" || c.Secure || !c.HasPeers() || !c.HasLogins() {
		return nil
	}
	return fmt.Errorf("peer-tls: must be set on a node with logins or ACLs, because anybody who reaches the peer port "+
		"%s could join and read all records: set secure, or peer-tls=required with certificates, or peer-tls=off "+
		"if only the nodes can reach that port", c.PeerAddress())
}

func (v *validation) word(name, value string, known []string) {
	v.check(slices.Contains(known, value), "%s: %q%s", name, value, suggest(value, known))
}

func (v *validation) mechanism(at, name string) {
	v.check(slices.Contains(mechanisms(), name), "%s: unknown mechanism %q%s", at, name, suggest(name, mechanisms()))
}

// checkPeerListen checks that clients and brokers do not share an address.
func (c *Config) checkPeerListen(v *validation) {
	for _, l := range c.ClientListeners() {
		v.check(c.PeerListen != l.Address, "peer-listen: %q: must differ from listen", c.PeerListen)
	}
}
