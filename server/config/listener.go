package config

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"balsa/internal/human"
)

// The protocols of a listener, under Kafka's names.
const (
	Plaintext     = "PLAINTEXT"
	SSL           = "SSL" // TLS; Kafka kept the old name
	SASLPlaintext = "SASL_PLAINTEXT"
	SASLSSL       = "SASL_SSL"
)

// The SASL mechanisms that a listener can offer.
const (
	SCRAMSHA256 = "SCRAM-SHA-256"
	SCRAMSHA512 = "SCRAM-SHA-512"
	Plain       = "PLAIN"
	OAuthBearer = "OAUTHBEARER"
)

// The values of Listener.ClientAuth: whether a client shows a certificate of its own.
const (
	ClientAuthNone      = "none"
	ClientAuthRequested = "requested"
	ClientAuthRequired  = "required"
)

// Listener is an address at which Kafka clients connect. Its text form begins as in Kafka's
// listeners, and options follow:
//
//	OUTSIDE://0.0.0.0:9093,protocol=SASL_SSL,advertise=broker1.example.org:9093
//
// Only name and address are needed. [Config.ClientListeners] fills in the rest.
type Listener struct {
	Name       string   // in capitals; clients never see it
	Address    string   // host:port
	Advertise  string   // the host:port that clients are told; empty: Address
	Protocol   string   // empty: the protocol that is called as the listener
	Mechanisms []string // of SASL; empty: those of sasl-mechanisms
	ClientAuth string   // empty: the value of tls-client-auth
	// Cert, Key and ClientCA are files of this listener, in place of the settings tls-cert, tls-key
	// and tls-client-ca.
	Cert, Key, ClientCA string
}

// IsLoopback reports whether only the node's own machine or container can reach the listener.
func (l *Listener) IsLoopback() bool {
	host, _, _ := net.SplitHostPort(l.Address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// TLS reports whether connections to the listener are encrypted.
func (l *Listener) TLS() bool { return l.Protocol == SSL || l.Protocol == SASLSSL }

// SASL reports whether clients authenticate with SASL.
func (l *Listener) SASL() bool { return l.Protocol == SASLPlaintext || l.Protocol == SASLSSL }

// Authenticates reports whether every client of the listener proves who it is.
func (l *Listener) Authenticates() bool {
	return l.SASL() || l.TLS() && l.ClientAuth == ClientAuthRequired
}

// option is an option of a listener in its text form.
type option struct {
	name  string
	value func(*Listener) *string // nil for mechanisms, which is a list
}

// listenerOptions lists the options in the order in which String writes them.
func listenerOptions() []option {
	return []option{
		{"name", func(l *Listener) *string { return &l.Name }},
		{"address", func(l *Listener) *string { return &l.Address }},
		{"protocol", func(l *Listener) *string { return &l.Protocol }},
		{"advertise", func(l *Listener) *string { return &l.Advertise }},
		{"mechanisms", nil},
		{"tls-client-auth", func(l *Listener) *string { return &l.ClientAuth }},
		{"tls-cert", func(l *Listener) *string { return &l.Cert }},
		{"tls-key", func(l *Listener) *string { return &l.Key }},
		{"tls-client-ca", func(l *Listener) *string { return &l.ClientCA }},
	}
}

// ParseListeners parses a list of listeners. Commas and spaces separate words, quotes keep them
// together. NAME://host:port begins a listener, as does name=NAME; other words with = are its
// options, and a word without belongs to the list of the option before it.
func ParseListeners(s string) ([]Listener, error) {
	var listeners []Listener
	last := ""
	for _, word := range listenerWords(s) {
		name, address, isListener := strings.Cut(word, "://")
		key, value, isOption := strings.Cut(word, "=")
		key = strings.ToLower(key)
		switch {
		case isListener && !strings.Contains(name, "="):
			listeners = append(listeners, Listener{Name: strings.ToUpper(name), Address: address})
			last = ""
			continue
		case isOption && key == "name":
			listeners = append(listeners, Listener{})
		case len(listeners) == 0:
			return nil, fmt.Errorf("%q: a listener begins with its name and address, such as OUTSIDE://0.0.0.0:9093", word)
		case !isOption && last == "mechanisms":
			key, value = last, word
		case !isOption:
			return nil, fmt.Errorf("%q: must be NAME://host:port, or an option such as protocol=%s", word, SASLSSL)
		}
		if err := listeners[len(listeners)-1].set(key, value); err != nil {
			return nil, err
		}
		last = key
	}
	return listeners, nil
}

// listenerWords splits s at commas and spaces outside of quotes.
func listenerWords(s string) []string {
	quoted := false
	words := strings.FieldsFunc(s, func(r rune) bool {
		if r == '"' {
			quoted = !quoted
		}
		return !quoted && strings.ContainsRune(", \t\r\n", r)
	})
	for i := range words {
		words[i] = strings.ReplaceAll(words[i], `"`, "")
	}
	return words
}

func (l *Listener) set(key, value string) error {
	options := listenerOptions()
	i := slices.IndexFunc(options, func(o option) bool { return o.name == key })
	switch {
	case i < 0:
		names := make([]string, 0, len(options))
		for _, o := range options {
			names = append(names, o.name)
		}
		return fmt.Errorf("listener %s: unknown option %q%s", l.Name, key, suggest(key, names))
	case options[i].value == nil:
		l.Mechanisms = append(l.Mechanisms, strings.ToUpper(value))
		return nil
	}
	switch key {
	case "name":
		value = strings.ToUpper(value)
	case "protocol":
		value = protocolName(value)
	case "tls-client-auth":
		value = strings.ToLower(value)
	}
	*options[i].value(l) = value
	return nil
}

// String returns the text form. Options that are not set are left out.
func (l Listener) String() string {
	var b strings.Builder
	b.WriteString(l.Name + "://" + l.Address)
	for _, o := range listenerOptions()[2:] {
		value := strings.Join(l.Mechanisms, ",")
		if o.value != nil {
			value = *o.value(&l)
		}
		if value == "" {
			continue
		}
		if strings.ContainsAny(value, ", \t") && o.value != nil {
			value = `"` + value + `"`
		}
		b.WriteString("," + o.name + "=" + value)
	}
	return b.String()
}

// MarshalText returns the text form.
func (l Listener) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// protocolName returns the name of a protocol as Kafka has it. TLS is another name of SSL.
func protocolName(s string) string {
	switch s = strings.ToUpper(s); s {
	case "TLS":
		return SSL
	case "SASL_TLS":
		return SASLSSL
	}
	return s
}

func protocols() []string { return []string{Plaintext, SSL, SASLPlaintext, SASLSSL} }

func mechanisms() []string { return []string{SCRAMSHA256, SCRAMSHA512, Plain, OAuthBearer} }

func clientAuths() []string { return []string{ClientAuthNone, ClientAuthRequested, ClientAuthRequired} }

// suggest returns the end of an error about an unknown word: the known word that was probably
// meant, or all of them.
func suggest(word string, known []string) string {
	if len(word) < 100 { // the distance takes time
		best, least := "", max(2, len(word)/3)+1
		for _, k := range known {
			if d := human.EditDistance(strings.ToLower(word), strings.ToLower(k)); d < least {
				best, least = k, d
			}
		}
		if best != "" {
			return ": did you mean " + best + "?"
		}
	}
	return ": must be one of " + strings.Join(known, ", ")
}
