package daemon

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/server/config"
)

// A demand is a protection for which a variable asks, although it does not decide about the ports. The
// node refuses to start unless the merged configuration has that protection.
type demand struct {
	place string // the variable or setting
	protection
}

// protection is a property of a configuration.
type protection struct {
	name   string
	remedy string // names balsa's settings
	isMet  func(*config.Config) bool
}

// checkDemands returns an error with a line for each demand that a valid configuration does not meet.
func checkDemands(demands []demand, c *config.Config) error {
	var lines, remedies []string
	for _, d := range demands {
		line := d.place + " asks for " + d.name + ", which this node would lack"
		if d.isMet(c) || slices.Contains(lines, line) {
			continue
		}
		lines = append(lines, line)
		if !slices.Contains(remedies, d.remedy) {
			remedies = append(remedies, d.remedy)
		}
	}
	if len(lines) == 0 {
		return nil
	}
	all, them := errors.New(lines[0]), "that variable"
	for _, line := range lines[1:] {
		all, them = fmt.Errorf("%w\n  %w", all, errors.New(line)), "those variables"
	}
	return cli.Usagef(strings.Join(remedies, "; ")+"; or remove "+them+"; see docs/containers.md#logins",
		"configuration: %w", all)
}

// listenerProtection is a property of one listener for Kafka clients.
type listenerProtection struct {
	name, remedy string
	has          func(*config.Listener) bool
}

func logins() listenerProtection {
	return listenerProtection{
		"authentication",
		"give the listener the protocol SASL_SSL or SASL_PLAINTEXT in BALSA_LISTENERS, or set BALSA_SECURE=true",
		(*config.Listener).Authenticates,
	}
}

func encryption() listenerProtection {
	return listenerProtection{
		"encryption", "set BALSA_TLS_CERT and BALSA_TLS_KEY, and give the listener the protocol SSL or SASL_SSL",
		(*config.Listener).TLS,
	}
}

func clientCertificates() listenerProtection {
	return listenerProtection{
		"client certificates", "set BALSA_TLS_CLIENT_AUTH=required and BALSA_TLS_CLIENT_CA for a listener with TLS",
		func(l *config.Listener) bool { return l.TLS() && l.ClientAuth == config.ClientAuthRequired },
	}
}

// on requires the protection of at least one listener, and of each that selects returns true for.
func (p listenerProtection) on(selects func(*config.Listener) bool) protection {
	return protection{p.name, p.remedy, func(c *config.Config) bool {
		found := false
		for _, l := range c.ClientListeners() {
			if !p.has(&l) && selects(&l) {
				return false
			}
			found = found || p.has(&l)
		}
		return found
	}}
}

func (p listenerProtection) somewhere() protection {
	return p.on(func(*config.Listener) bool { return false })
}

func portOf(l *config.Listener) string {
	_, port, _ := net.SplitHostPort(l.Address)
	return port
}

func authorization() protection {
	return protection{
		"authorization", "set BALSA_SECURE=true, or BALSA_AUTHORIZE=true and BALSA_SUPER_USERS",
		func(c *config.Config) bool { return c.Authorize || c.Secure },
	}
}

func protectedPeers() protection {
	return protection{
		"protected connections between nodes", "set BALSA_SECURE=true, or BALSA_PEER_TLS=required",
		func(c *config.Config) bool { return !c.HasPeers() || c.PeerTLSMode() == config.PeerTLSRequired },
	}
}

// frontEndLogins is met if the ports for AMQP, SQS and HTTP ask other machines for a password.
func frontEndLogins() protection {
	anonymous := func(l config.Listener) bool { return !l.Authenticates() && !l.IsLoopback() }
	return protection{"authentication", "set BALSA_SECURE=true, and create the user", func(c *config.Config) bool {
		return c.Authorize || c.Secure || !slices.ContainsFunc(c.ClientListeners(), anonymous)
	}}
}

// onFrontEnds requires the protection of the first listener, whose TLS the other ports use.
func (p listenerProtection) onFrontEnds() protection {
	return protection{p.name, p.remedy, func(c *config.Config) bool { return p.has(&c.ClientListeners()[0]) }}
}

// ifServed limits a protection to configurations in which one of some addresses is set.
func (p protection) ifServed(addresses func(*config.Config) string) protection {
	isMet := p.isMet
	p.isMet = func(c *config.Config) bool { return addresses(c) == "" || isMet(c) }
	return p
}
