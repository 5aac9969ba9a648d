package network

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/testenv"
	"balsa/protocol/acl"
)

// tlsConfigs returns the configurations of a server and of a client that trusts it.
func tlsConfigs(t testing.TB) (server, client *tls.Config) {
	t.Helper()
	ca := testenv.NewCA(t, "authority")
	pair, err := tls.X509KeyPair(ca.Issue(t, testenv.CertOptions{}))
	if err != nil {
		t.Fatal(err)
	}
	certificates := []tls.Certificate{pair}
	return &tls.Config{Certificates: certificates, ClientCAs: ca.Pool(), ClientAuth: tls.VerifyClientCertIfGiven},
		&tls.Config{RootCAs: ca.Pool(), ServerName: "localhost", Certificates: certificates}
}

// TestRecordsOverTLS: a fetch over TLS has the same bytes as one over plaintext, whether they fit
// the buffer or not.
func TestRecordsOverTLS(t *testing.T) {
	server, client := tlsConfigs(t)
	for _, size := range []int{0, 1, copyBuffer - 100, copyBuffer, 5*copyBuffer + 1} {
		b := newFakeBroker()
		if size > 0 {
			withFile(t, b, size)
		}
		_, address, _ := serve(t, b, nil)
		l, secure, _ := serveSecure(t, b, Security{TLS: server}, nil)
		c, err := tls.Dial("tcp", secure, client)
		if err != nil {
			t.Fatal(err)
		}
		plain := dial(t, address)
		for i := range int32(3) {
			if i == 2 {
				l.copying.Store(manyCopies) // the buffer is small from now on
			}
			plain.send(i, fetchRequest(0))
			if _, err := c.Write(encode(fetchRequest(0), i)); err != nil {
				t.Fatal(err)
			}
			_, want := plain.receive()
			correlation, got, err := receive(c)
			if err != nil || correlation != i || !bytes.Equal(got, want) {
				t.Errorf("%d bytes of records: %d, %d bytes, want %d, %v", size, correlation, len(got), len(want), err)
			}
		}
		_ = c.Close()
	}
}

// TestWrongProtocol: the log says in plain words that a client speaks plaintext to a port with TLS or
// the other way round, and not for every connection.
func TestWrongProtocol(t *testing.T) {
	server, client := tlsConfigs(t)
	_, secure, atSecure := serveSecure(t, newFakeBroker(), Security{Listener: "OUT", TLS: server}, nil)
	_, plain, atPlain := serve(t, newFakeBroker(), nil)
	for range 3 {
		c := dial(t, secure)
		c.send(1, versionsRequest())
		c.ended()
		if _, err := tls.Dial("tcp", plain, client); err == nil {
			t.Error("TLS with a plaintext listener")
		}
		if _, err := tls.Dial("tcp", secure, &tls.Config{ServerName: "localhost"}); err == nil {
			t.Error("a client without the authority connected")
		}
	}
	for _, want := range []struct {
		log  *logs
		text string
	}{
		{atSecure, "a client speaks plaintext to a listener with TLS"},
		{atSecure, "a client refuses the broker's certificate"},
		{atPlain, "a client speaks TLS to a listener without it"},
	} {
		until(func() bool { return strings.Contains(want.log.String(), want.text) })
		if n := strings.Count(want.log.String(), want.text); n != 1 {
			t.Errorf("%q was logged %d times", want.text, n)
		}
	}
}

func TestPrincipalOfCertificate(t *testing.T) {
	server, client := tlsConfigs(t)
	asked := make(chan struct{}, 1)
	refuse := errors.New("nobody knows this client")
	_, address, logged := serveSecure(t, newFakeBroker(), Security{TLS: server, Principal: func(*x509.Certificate) (acl.Principal, error) {
		asked <- struct{}{}
		return acl.Principal{}, refuse
	}}, nil)
	c, err := tls.Dial("tcp", address, client)
	if err != nil {
		t.Fatal(err)
	}
	<-asked
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("%v, want the end", err)
	}
	until(func() bool { return strings.Contains(logged.String(), refuse.Error()) })
	client.Certificates = nil
	if c, err = tls.Dial("tcp", address, client); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Write(encode(versionsRequest(), 1)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := receive(c); err != nil {
		t.Errorf("a client without a certificate: %v", err)
	}
}

// newcomerWorld is a listener with TLS, without sockets and with the clock of synctest.
type newcomerWorld struct {
	*testing.T
	l              *Listener
	server, client *tls.Config
}

// connect returns the client's end of a connection, or nil if it was refused.
func (w *newcomerWorld) connect() net.Conn {
	w.Helper()
	return w.connectFrom(net.IPv4(127, 0, 0, 1))
}

// distant is a connection from an address.
type distant struct {
	net.Conn
	ip net.IP
}

func (d distant) RemoteAddr() net.Addr { return &net.TCPAddr{IP: d.ip, Port: 1} }

func (w *newcomerWorld) connectFrom(ip net.IP) net.Conn {
	w.Helper()
	here, there := net.Pipe()
	if limit := w.l.add(distant{there, ip}, w.l.config.limits(), &Security{TLS: w.server}); limit != "" {
		return nil
	}
	synctest.Wait()
	return here
}

// shake finishes the handshake of a client.
func (w *newcomerWorld) shake(c net.Conn) *tls.Conn {
	w.Helper()
	secure := tls.Client(c, w.client)
	if err := secure.Handshake(); err != nil {
		w.Fatal(err)
	}
	synctest.Wait()
	return secure
}

func (w *newcomerWorld) alive(c net.Conn) bool {
	synctest.Wait()
	if err := c.SetReadDeadline(time.Now().Add(time.Nanosecond)); err != nil {
		return false
	}
	_, err := c.Read(make([]byte, 1))
	return !errors.Is(err, io.EOF)
}

func inNewcomerWorld(t *testing.T, change func(*ListenerConfig), run func(*newcomerWorld)) {
	server, client := tlsConfigs(t)
	server.MaxVersion = tls.VersionTLS12 // both sides of 1.3 write at once, which a pipe without a buffer does not allow
	now := time.Now()
	server.Time = func() time.Time { return now } // the clock of synctest begins in 2000
	client.Time = server.Time
	synctest.Test(t, func(t *testing.T) {
		w := &newcomerWorld{T: t, server: server, client: client}
		w.l, _ = newListener(t, newFakeBroker(), change)
		run(w)
		if err := w.l.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
		if len(w.l.newcomers)+len(w.l.newcomersPerIP) > 0 {
			t.Errorf("%d newcomers are left", len(w.l.newcomers))
		}
	})
}

// TestNewcomersMakeRoom: at the limit, the client that kept the broker waiting longest gives up its
// place, but not to others that come at the same time.
func TestNewcomersMakeRoom(t *testing.T) {
	for name, change := range map[string]func(*ListenerConfig){
		"in all":      func(c *ListenerConfig) { c.MaxUnauthenticated = 2 },
		"per address": func(c *ListenerConfig) { c.MaxUnauthenticatedPerIP = 2 },
	} {
		t.Run(name, func(t *testing.T) {
			inNewcomerWorld(t, change, func(w *newcomerWorld) {
				first := w.connect()
				time.Sleep(unhurried / 2)
				second := w.connect()
				if w.connect() != nil {
					t.Error("a third client got in, though nobody waited for long")
				}
				time.Sleep(unhurried)
				third := w.connect()
				if third == nil {
					t.Fatal("nobody made room")
				}
				if w.alive(first) || !w.alive(second) {
					t.Error("the first client had to make room")
				}
				secure := w.shake(third)
				// Authenticated clients take no slot.
				if fourth := w.connect(); fourth == nil || !w.alive(second) {
					t.Error("an authenticated client counts")
				}
				time.Sleep(time.Minute)
				if w.alive(second) || !w.alive(secure) {
					t.Error("the time to authenticate is for newcomers, and only for them")
				}
			})
		})
	}
}

// TestCrowdKeepsNobodyOut: clients that come all at once from one address leave room for another.
func TestCrowdKeepsNobodyOut(t *testing.T) {
	inNewcomerWorld(t, func(c *ListenerConfig) { c.MaxUnauthenticated = 4 }, func(w *newcomerWorld) {
		crowd := []net.Conn{w.connect(), w.connect(), w.connect(), w.connect()}
		elsewhere := net.IPv4(127, 0, 0, 2)
		first, second := w.connectFrom(elsewhere), w.connectFrom(elsewhere)
		if first == nil || second == nil {
			t.Fatal("a client from elsewhere did not get in")
		}
		if w.connectFrom(elsewhere) != nil {
			t.Error("a third one got in, though both addresses have as many places")
		}
		left := 0
		for _, c := range crowd {
			if w.alive(c) {
				left++
			}
		}
		if left != 2 || !w.alive(first) || !w.alive(second) {
			t.Errorf("%d of the crowd are left", left)
		}
	})
}
