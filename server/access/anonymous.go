package access

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// AnonymousListeners decides whom the ports for SQS, AMQP and HTTP may serve without a login: only a
// caller who could reach a Kafka listener that asks for none. The zero value admits nobody.
//
// The decision depends on the address of this node that the caller has connected to. The caller's own
// address says less, because a container's published port hides it.
type AnonymousListeners struct {
	addresses []netip.Addr
	guarded   bool // another listener asks for a login
}

// Add notes the socket of a Kafka listener. It must not run beside other methods.
func (a *AnonymousListeners) Add(socket net.Addr, authenticates bool) {
	if authenticates {
		a.guarded = true
	} else {
		a.addresses = append(a.addresses, addressOf(socket))
	}
}

// Any reports whether a listener asks for no login.
func (a *AnonymousListeners) Any() bool { return len(a.addresses) > 0 }

// Admits reports whether a caller who has connected to the address local needs no login. A caller at a
// loopback address runs on this machine, so it reaches every listener.
func (a *AnonymousListeners) Admits(local net.Addr) bool {
	at := addressOf(local)
	return slices.ContainsFunc(a.addresses, func(listener netip.Addr) bool {
		return at.IsLoopback() || listener.IsUnspecified() || listener == at
	})
}

// AdmitsRequest is Admits for HTTP. A proxy on this machine brings callers from other machines. So on a
// node with logins, a request that names a proxy does not count as local.
func (a *AnonymousListeners) AdmitsRequest(r *http.Request) bool {
	if admitted, forwarded := r.Context().Value(admittedKey{}).(bool); forwarded {
		return admitted && a.Any()
	}
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if a.guarded && addressOf(local).IsLoopback() && namesProxy(r.Header) {
		return slices.ContainsFunc(a.addresses, netip.Addr.IsUnspecified)
	}
	return a.Admits(local)
}

type admittedKey struct{}

// ForwardedContext returns the context for a request that another node has forwarded. admitted is that
// node's result of AdmitsRequest.
func ForwardedContext(ctx context.Context, admitted bool) context.Context {
	return context.WithValue(ctx, admittedKey{}, admitted)
}

func namesProxy(h http.Header) bool {
	for name := range h {
		if name == "Forwarded" || name == "Via" || name == "X-Real-Ip" || strings.HasPrefix(name, "X-Forwarded-") {
			return true
		}
	}
	return false
}

// addressOf returns the zero Addr if a socket has no IP address.
func addressOf(socket net.Addr) netip.Addr {
	if socket == nil {
		return netip.Addr{}
	}
	at, _ := netip.ParseAddrPort(socket.String())
	return at.Addr().Unmap()
}
