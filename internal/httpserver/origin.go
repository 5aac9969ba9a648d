package httpserver

import (
	"errors"
	"net"
	"net/http"
)

// ErrClearText is the reason for which a password is not accepted over a connection.
var ErrClearText = errors.New("passwords are accepted over TLS only, or from the same machine: give this node a certificate, see docs/security.md")

// CheckPasswordPath returns ErrClearText if a password in this request would cross a network
// without TLS. Every page that takes a password asks here first.
//
// X-Forwarded-Proto does not count. Any client can send it, and a proxy on another machine that
// ends TLS passes the password on in clear text.
func CheckPasswordPath(r *http.Request) error {
	if r.TLS == nil && !FromHere(r) {
		return ErrClearText
	}
	return nil
}

// FromHere says whether a request comes from a loopback address.
func FromHere(r *http.Request) bool {
	ip := net.ParseIP(ClientHost(r))
	return ip != nil && ip.IsLoopback()
}

// ClientHost returns the address from which a request comes, without its port.
func ClientHost(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return host
}
