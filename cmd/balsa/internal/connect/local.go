package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"os"
	"slices"

	"balsa/server/config"
)

// UseLocalServer makes a command without --brokers connect to the server in its own container.
// It reaches that server at the listeners' own sockets, because an advertised address may be a port
// of the host.
func (c *Connection) UseLocalServer(server *config.Config) {
	if len(c.Brokers) > 0 {
		return
	}
	listeners, network := server.ClientListeners(), c.Network
	local := localListener(listeners, server.HasPeers())
	c.localBroker = local.Advertise
	if local.TLS() && !server.Secure { // a secure node writes a profile with its CA
		c.localCert = local.Cert
	}
	c.Network = func(ctx context.Context, _, address string) (net.Conn, error) {
		if i := slices.IndexFunc(listeners, func(l config.Listener) bool { return l.Advertise == address }); i >= 0 {
			address, _ = LocalAddress(listeners[i].Address) // the server has validated it
		}
		return network.TCP(ctx, address)
	}
}

// localTLS returns TLS that trusts only the certificate file of the server in this container. It returns
// nil if the command connects elsewhere, or if there is no such file.
func (c *Connection) localTLS(p *Profile) *tls.Config {
	if c.localCert == "" || len(p.Brokers) > 0 && !slices.Equal(p.Brokers, []string{c.localBroker}) {
		return nil
	}
	text, _ := os.ReadFile(c.localCert) // without it, the connection's error asks for --ca-file
	roots, err := certificates(text)
	if err != nil {
		return nil
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
}

// localListener chooses the listener at the usual port, or else the first that needs no login. In a
// cluster it prefers one of the same protocol by which containers reach each other.
func localListener(listeners []config.Listener, inCluster bool) config.Listener {
	first := func(fits func(config.Listener) bool) *config.Listener {
		if i := slices.IndexFunc(listeners, fits); i >= 0 {
			return &listeners[i]
		}
		return nil
	}
	chosen := cmp.Or(
		first(func(l config.Listener) bool {
			local, _ := LocalAddress(l.Address)
			return local == defaultBroker || local == "127.0.0.1:9092"
		}),
		first(func(l config.Listener) bool { return l.Protocol == config.Plaintext }),
		&listeners[0])
	if inCluster && isOfTheHost(chosen.Advertise) {
		chosen = cmp.Or(first(func(l config.Listener) bool {
			return l.Protocol == chosen.Protocol && !isOfTheHost(l.Advertise)
		}), chosen)
	}
	return *chosen
}

// isOfTheHost reports whether an advertised address is meant for a port that the host publishes.
func isOfTheHost(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || host == "host.docker.internal" || net.ParseIP(host).IsLoopback()
}

// LocalAddress returns the address at which this machine reaches one of its listeners.
func LocalAddress(listen string) (address string, ok bool) {
	host, port, err := net.SplitHostPort(listen)
	if net.ParseIP(host).IsUnspecified() {
		host = ""
	}
	return net.JoinHostPort(cmp.Or(host, "localhost"), port), err == nil
}
