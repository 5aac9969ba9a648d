// Package advertise helps the clients of a listener that advertises localhost, but that other
// machines or containers reach too.
//
// Kafka's protocol does not say which address a client has dialled. If a setting names the advertised
// address, the package only warns of clients that cannot use it. If the address is the guess of a
// container, clients are told a better one: see Guide.
package advertise

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// Path is the HTTP path at which a client tells the node its published address.
const Path = "/advertise"

// Config describes one listener.
type Config struct {
	Listener string // its name
	Host     string // as advertised
	Port     int32
	// Guessed says that no setting names Host and Port. Set it only for a listener at which every
	// client may do everything, because every client can then change the address that others are told.
	Guessed   bool
	Neighbour func(client netip.Addr) (own netip.Addr, ok bool) // see platform.Platform
	Ready     <-chan struct{}                                   // closed when the node serves clients
	Logger    *slog.Logger
}

// Guide chooses the address that a client is told. In place of a guess, that is:
//
//   - for another container on the same network, the node's address there;
//   - for other clients, the address by which one of them has last asked for Path.
//
// It is safe for concurrent use.
type Guide struct {
	config Config
	warned atomic.Bool

	mu sync.Mutex // guards published
	// published has one entry for clients on the loopback interface, and one for all others. So the
	// container's own commands are not sent to a port of the host.
	published map[bool]address
}

type address struct {
	host string
	port int32
}

// New returns the Guide of a listener.
func New(c Config) *Guide { return &Guide{config: c, published: map[bool]address{}} }

// AddressFor returns the address for a client, or false if the advertised one stands.
func (g *Guide) AddressFor(client netip.Addr) (host string, port int32, ok bool) {
	if !g.config.Guessed {
		g.warnOnce(client)
	} else if own, isNeighbour := g.neighbour(client); isNeighbour {
		return own.String(), g.config.Port, true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	a, ok := g.published[client.IsLoopback()]
	return a.host, a.port, ok
}

// warnOnce warns of the first neighbour. After that it looks up no client, because each lookup reads the
// kernel's routes.
func (g *Guide) warnOnce(client netip.Addr) {
	if g.warned.Load() {
		return
	}
	if _, isNeighbour := g.neighbour(client); isNeighbour && !g.warned.Swap(true) {
		g.config.Logger.Warn("a client on another machine or container is told to connect to localhost: "+
			"advertise an address that it can reach, see docs/containers.md#errors",
			"client", client, "listener", g.config.Listener,
			"advertised", net.JoinHostPort(g.config.Host, strconv.Itoa(int(g.config.Port))))
	}
}

func (g *Guide) neighbour(client netip.Addr) (own netip.Addr, ok bool) {
	if client.IsLoopback() {
		return own, false
	}
	return g.config.Neighbour(client)
}

// Answer answers an HTTP request that has come to the listener. It returns false for another path
// than Path.
func (g *Guide) Answer(client netip.Addr, r *http.Request) (status int, text string, ok bool) {
	if r.URL.Path != Path {
		return 0, "", false
	}
	a, err := parseHost(r.Host)
	if err != nil {
		return http.StatusMisdirectedRequest, err.Error(), true
	}
	select {
	case <-g.config.Ready:
	default:
		return http.StatusServiceUnavailable, "the node is starting", true
	}
	if _, isNeighbour := g.neighbour(client); isNeighbour {
		return http.StatusOK, "containers on the node's networks are told its address there", true
	}
	g.mu.Lock()
	changed := g.published[client.IsLoopback()] != a
	g.published[client.IsLoopback()] = a
	g.mu.Unlock()
	if changed {
		g.config.Logger.Info("advertising the published address", "address", r.Host, "client", client)
	}
	return http.StatusOK, "advertising " + r.Host, true
}

// maxHost is the length of the longest name in DNS.
const maxHost = 253

// parseHost parses the header Host. It refuses public names. Otherwise a web page could make its own
// name resolve to this machine for a moment, and then receive the clients' records.
func parseHost(header string) (address, error) {
	host, port, err := net.SplitHostPort(header)
	n, portErr := strconv.ParseUint(port, 10, 16)
	if err != nil || portErr != nil || n == 0 || host == "" || len(host) > maxHost {
		return address{}, fmt.Errorf("the header Host is %.80q: want host:port", header)
	}
	if net.ParseIP(host) == nil && strings.Contains(host, ".") && !strings.HasSuffix(host, ".internal") {
		return address{}, fmt.Errorf("%s may be a public name: use an IP address, or set BALSA_ADVERTISE", host)
	}
	return address{host, int32(n)}, nil
}
