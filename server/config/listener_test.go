package config

import (
	"reflect"
	"strings"
	"testing"
)

func withListeners(t *testing.T, text string) Config {
	t.Helper()
	c := Default()
	var err error
	if c.Listeners, err = ParseListeners(text); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestListenersAsText(t *testing.T) {
	for _, c := range []struct {
		text string
		want []Listener
	}{
		{"", nil},
		{"PLAINTEXT://:9092,SSL://[::1]:9093", []Listener{{Name: "PLAINTEXT", Address: ":9092"}, {Name: "SSL", Address: "[::1]:9093"}}},
		{"in://a:1 protocol=tls, out://b:2,advertise=c:3,protocol=sasl_ssl mechanisms=plain,SCRAM-SHA-256 tls-client-auth=Required", []Listener{
			{Name: "IN", Address: "a:1", Protocol: SSL},
			{Name: "OUT", Address: "b:2", Advertise: "c:3", Protocol: SASLSSL, Mechanisms: []string{Plain, SCRAMSHA256}, ClientAuth: ClientAuthRequired},
		}},
		{`SSL://a:1,tls-cert="my certs/a,b.pem",tls-key=k,tls-client-ca=ca`, []Listener{{Name: "SSL", Address: "a:1", Cert: "my certs/a,b.pem", Key: "k", ClientCA: "ca"}}},
		{"name=x,address=a:1,name=y,address=b:1", []Listener{{Name: "X", Address: "a:1"}, {Name: "Y", Address: "b:1"}}},
	} {
		got, err := ParseListeners(c.text)
		if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%q: %+v, %v", c.text, got, err)
		}
	}
	for text, want := range map[string]string{
		"localhost:9092":                "begins with its name and address",
		"SSL://a:1,b:2":                 `"b:2": must be NAME://host:port, or an option`,
		"SSL://a:1,mechanism=PLAIN":     `listener SSL: unknown option "mechanism": did you mean mechanisms?`,
		"SSL://a:1,completely-else=SSL": "must be one of name, address",
	} {
		if _, err := ParseListeners(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func FuzzParseListeners(f *testing.F) {
	f.Add("PLAINTEXT://:9092,SSL://[::1]:9093,protocol=SASL_SSL,mechanisms=PLAIN,SCRAM-SHA-256")
	f.Add(`A://a:1,tls-cert="a b",name=,="`)
	f.Fuzz(func(t *testing.T, s string) {
		listeners, err := ParseListeners(s)
		if err != nil {
			return
		}
		texts := make([]string, len(listeners))
		for i, l := range listeners {
			if texts[i] = l.String(); l.Name == "" || l.Address == "" || strings.ContainsAny(l.Name+l.Address+strings.Join(l.Mechanisms, ""), ", \t\r\n=:/") {
				return // not valid
			}
		}
		again, err := ParseListeners(strings.Join(texts, ","))
		if err != nil || len(again) != len(listeners) {
			t.Fatalf("%q became %q, %v", s, texts, err)
		}
	})
}

// TestClientListeners: options come from the listener, then from the settings for all listeners.
func TestClientListeners(t *testing.T) {
	c := withListeners(t, "IN://0.0.0.0:1,protocol=PLAINTEXT OUT://0.0.0.0:2 SSL://c:3,tls-cert=own,tls-key=own SASL_PLAINTEXT://d:4")
	c.AdvertisedListeners, c.ProtocolMap = "in://a:1,OUT://b:2", "OUT:SASL_SSL,SSL:SSL,UNUSED:SSL"
	c.TLSCert, c.TLSKey = "cert", "key"
	if err := c.Validate(); err != nil {
		t.Fatal(err)
	}
	want := []Listener{
		{Name: "IN", Address: "0.0.0.0:1", Advertise: "a:1", Protocol: Plaintext},
		{
			Name: "OUT", Address: "0.0.0.0:2", Advertise: "b:2", Protocol: SASLSSL,
			Mechanisms: []string{SCRAMSHA256, SCRAMSHA512, Plain}, ClientAuth: ClientAuthNone, Cert: "cert", Key: "key",
		},
		{Name: "SSL", Address: "c:3", Advertise: "c:3", Protocol: SSL, ClientAuth: ClientAuthNone, Cert: "own", Key: "own"},
		{Name: "SASL_PLAINTEXT", Address: "d:4", Advertise: "d:4", Protocol: SASLPlaintext, Mechanisms: []string{SCRAMSHA256, SCRAMSHA512}},
	}
	if got := c.ClientListeners(); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v\nwant %+v", got, want)
	}
	if c.Advertised() != "a:1" {
		t.Errorf("advertised %s", c.Advertised())
	}
}

// TestListenIsAListener: --listen speaks the protocol that the other settings ask for.
func TestListenIsAListener(t *testing.T) {
	for want, change := range map[string]func(*Config){
		Plaintext:     func(*Config) {},
		SSL:           func(c *Config) { c.TLSCert, c.TLSKey = "cert", "key" },
		SASLPlaintext: func(c *Config) { c.SASLMechanisms = []string{Plain} },
		SASLSSL:       func(c *Config) { c.Secure = true },
	} {
		c := Default()
		c.Listen, c.Advertise = ":9092", "host:1"
		change(&c)
		if err := c.Validate(); err != nil {
			t.Errorf("%s: %v", want, err)
		}
		if l := c.ClientListeners()[0]; l.Name != want || l.Protocol != want || l.Address != ":9092" || l.Advertise != "host:1" {
			t.Errorf("%+v, want %s", l, want)
		}
	}
}

func TestValidateSecurityNamesTheSetting(t *testing.T) {
	for _, c := range []struct {
		listeners, want string
		change          func(*Config)
	}{
		{"A://a:1", "listeners: A: needs a protocol, such as protocol=SASL_SSL", nil},
		{"SSLL://a:1", "listeners: SSLL: needs a protocol, such as protocol=SASL_SSL: did you mean SSL?", nil},
		{"A://a:1,protocol=SASL_SLL", `listeners: A: unknown protocol "SASL_SLL": did you mean SASL_SSL?`, nil},
		{"A.B://a:1,protocol=PLAINTEXT", `listeners: "A.B": a name consists of`, nil},
		{"PLAINTEXT://a", `listeners: PLAINTEXT: "a": must be host:port`, nil},
		{"PLAINTEXT://a:1,PLAINTEXT://a:2", "listeners: PLAINTEXT: the name appears more than once", nil},
		{"PLAINTEXT://a:1,B://a:1,protocol=PLAINTEXT", "listeners: B: the address a:1 appears more than once", nil},
		{"PLAINTEXT://:1", `listeners: PLAINTEXT: advertise must be set when the address is ":1"`, nil},
		{"SSL://a:1", "listeners: SSL: the protocol SSL needs a certificate: set tls-cert", nil},
		{"SSL://a:1,tls-cert=c", "listeners: SSL: the certificate c needs its private key", nil},
		{"SSL://a:1,tls-cert=c,tls-key=k,tls-client-auth=required", "listeners: SSL: tls-client-auth=required needs the authorities", nil},
		{"SSL://a:1,tls-cert=c,tls-key=k,tls-client-auth=require", `listeners: SSL: unknown tls-client-auth "require": did you mean required?`, nil},
		{"PLAINTEXT://a:1,mechanisms=PLAIN", "listeners: PLAINTEXT: mechanisms need the protocol", nil},
		{"PLAINTEXT://a:1,tls-cert=c", "listeners: PLAINTEXT: tls- options need the protocol", nil},
		{"SASL_PLAINTEXT://a:1,mechanisms=SCRAM-SHA256", `listeners: SASL_PLAINTEXT: unknown mechanism "SCRAM-SHA256": did you mean SCRAM-SHA-256?`, nil},
		{"PLAINTEXT://a:1", `listen: "b:1": is not used when listeners is set`, func(c *Config) { c.Listen = "b:1" }},
		{"PLAINTEXT://a:1", `advertise: "b:1": is not used when listeners is set`, func(c *Config) { c.Advertise = "b:1" }},
		{"PLAINTEXT://a:1", "advertised-listeners: no listener is called PLAIN: must be one of PLAINTEXT", func(c *Config) { c.AdvertisedListeners = "PLAIN://b:1" }},
		{"PLAINTEXT://a:1", `listener-security-protocol-map: "PLAINTEXT": must be NAME:PROTOCOL`, func(c *Config) { c.ProtocolMap = "PLAINTEXT" }},
		{"PLAINTEXT://a:1", "tls-cert: c: no listener uses it", func(c *Config) { c.TLSCert, c.TLSKey = "c", "k" }},
		{"PLAINTEXT://a:1", `peer-listen: "a:1": must differ from listen`, func(c *Config) { c.PeerListen = "a:1" }},
		{"", "listen: the protocol SSL needs a certificate", func(c *Config) { c.TLSClientCA = "ca"; c.TLSClientAuth = "required" }},
		{"", "tls-key: k: needs the certificate", func(c *Config) { c.TLSKey = "k" }},
		{"", `sasl-mechanisms: unknown mechanism "GSSAPI"`, func(c *Config) { c.SASLMechanisms = []string{"GSSAPI"} }},
		{"", `super-users: "admin": must be User:NAME`, func(c *Config) { c.SuperUsers = []string{"admin"} }},
		{"", `super-users: "[User:a User:b]": is no principal`, func(c *Config) { c.SuperUsers = []string{"[User:a User:b]"} }},
		{"", `super-users: "User :a": is no principal`, func(c *Config) { c.SuperUsers = []string{"User :a"} }},
		{"", `oauth-jwks: "ftp://x": must be a file or an http address`, func(c *Config) { c.OAuthJWKS = "ftp://x" }},
		{"", `peer-tls: "on": did you mean`, func(c *Config) { c.PeerTLS = "on" }},
		{"", "peer-tls-cert: must be set when peer-tls is required", func(c *Config) { c.PeerTLS = "required" }},
		{"", "authentication-timeout: 0s", func(c *Config) { c.AuthenticationTimeout = 0 }},
		{"", "max-unauthenticated: 0", func(c *Config) { c.MaxUnauthenticated = 0 }},
		{"", "max-unauthenticated-per-ip: 0", func(c *Config) { c.UnauthenticatedIP = 0 }},
	} {
		config := withListeners(t, c.listeners)
		if c.change != nil {
			c.change(&config)
		}
		if err := config.Validate(); err == nil || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: %v\nwant %s", c.listeners, err, c.want)
		}
	}
}
