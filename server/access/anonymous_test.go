package access

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
)

func TestAnonymousListeners(t *testing.T) {
	socket := func(ip string) net.Addr {
		return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(ip), 9092))
	}
	for _, c := range []struct {
		anonymous, at   string
		logins, proxied bool
		want            bool
	}{
		{anonymous: "127.0.0.1", at: "127.0.0.1", want: true},
		{anonymous: "127.0.0.1", at: "::1", want: true},
		{anonymous: "127.0.0.1", at: "192.0.2.1"},
		{anonymous: "192.0.2.1", at: "::ffff:192.0.2.1", want: true},
		{anonymous: "192.0.2.1", at: "127.0.0.1", want: true},
		{anonymous: "192.0.2.1", at: "198.51.100.1"},
		{anonymous: "::", at: "198.51.100.1", want: true},
		{at: "127.0.0.1", logins: true},
		{anonymous: "127.0.0.1", at: "127.0.0.1", proxied: true, want: true},
		{anonymous: "127.0.0.1", at: "127.0.0.1", logins: true, proxied: true},
		{anonymous: "0.0.0.0", at: "127.0.0.1", logins: true, proxied: true, want: true},
	} {
		var listeners AnonymousListeners
		if c.anonymous != "" {
			listeners.Add(socket(c.anonymous), false)
		}
		if c.logins {
			listeners.Add(socket("0.0.0.0"), true)
		}
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, socket(c.at))
		r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
		if c.proxied {
			r.Header.Set("X-Forwarded-For", "203.0.113.9")
		}
		if got := listeners.AdmitsRequest(r); got != c.want {
			t.Errorf("%+v: admitted: %v", c, got)
		}
		for _, admitted := range []bool{false, true} {
			got := listeners.AdmitsRequest(r.WithContext(ForwardedContext(t.Context(), admitted)))
			if got != (admitted && c.anonymous != "") {
				t.Errorf("%+v: forwarded as admitted: %v, admitted here: %v", c, admitted, got)
			}
		}
	}
}
