package admin

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"strings"
)

// maxPlainBytes bounds a request that comes without TLS.
const maxPlainBytes = 16 << 10

// redirectingSocket is a port with TLS that sends browsers from http:// to https://. Other clients
// get the status 400 of net/http, by which `balsa ready` and scripts recognise such a port.
type redirectingSocket struct{ net.Listener }

// Accept returns the next connection.
func (s redirectingSocket) Accept() (net.Conn, error) {
	nc, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &redirectingConn{Conn: nc}, nil
}

// redirectingConn looks at its first bytes when the TLS handshake reads them, so the deadline of the
// handshake holds.
type redirectingConn struct {
	net.Conn

	looked bool
	unread bytes.Buffer
}

// Read returns io.EOF if it has redirected a browser.
func (c *redirectingConn) Read(p []byte) (int, error) {
	if !c.looked {
		if c.looked = true; c.redirect() {
			return 0, io.EOF
		}
	}
	if c.unread.Len() > 0 {
		return c.unread.Read(p)
	}
	return c.Conn.Read(p)
}

// redirect answers a browser's request for a page. It keeps the bytes that it reads in c.unread.
func (c *redirectingConn) redirect() bool {
	in := bufio.NewReader(io.TeeReader(io.LimitReader(c.Conn, maxPlainBytes), &c.unread))
	if first, err := in.Peek(len("GET ")); err != nil || string(first) != "GET " {
		return false
	}
	r, err := http.ReadRequest(in)
	if err != nil || r.Host == "" || !strings.Contains(r.Header.Get("Accept"), "text/html") {
		return false
	}
	if r.Header.Get("X-Forwarded-For") != "" { // the browser would come back through the same proxy
		return false
	}
	answer := http.Response{
		StatusCode: http.StatusTemporaryRedirect, ProtoMajor: 1, ProtoMinor: 1, Close: true,
		Header: http.Header{"Location": {"https://" + r.Host + r.URL.RequestURI()}},
	}
	_ = answer.Write(c.Conn) // the browser may be gone
	return true
}
