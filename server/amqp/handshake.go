package amqp

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/acl"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/routing"
	"balsa/server/access"
	"balsa/server/auth/sasl"
)

// The limits that the broker proposes. They are RabbitMQ's.
const (
	maxChannels      = 2047
	maxFrame         = 128 << 10
	heartbeatSeconds = 60
	// maxHandshakeFrame bounds the frames of a client that has not logged in.
	maxHandshakeFrame = 16 << 10
)

// failureDelay slows down the guessing of passwords.
const failureDelay = 100 * time.Millisecond

// session is the result of the handshake.
type session struct {
	caller   access.Caller
	client   *Client
	user     string          // for package bounds
	userName string          // as the client gave it
	lasts    context.Context // of the login; nil: it does not end with its user
	expires  time.Time       // of the certificate; zero: there is none
	vhost    string
	since    time.Time

	frameMax, channelMax int
	heartbeat            time.Duration // 0: none

	name, product             string // as the client describes itself
	wantsCancel, wantsBlocked bool
}

// handshake opens the connection, and returns false if that failed. The listener bounds its time.
func (c *conn) handshake() bool {
	err := c.greet()
	if err == nil {
		err = c.start()
	}
	if err == nil {
		err = c.tune()
	}
	if err != nil {
		c.readFailed(err)
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.opened = true
	c.send(0, &amqp.ConnectionOpenOK{})
	c.startHeartbeats()
	return true
}

var errProtocol = errors.New("not AMQP 0-9-1")

// greet reads the protocol header. A client of another protocol gets ours, as the specification asks.
func (c *conn) greet() error {
	header := make([]byte, len(amqp.ProtocolHeader))
	if _, err := io.ReadFull(c, header); err != nil {
		return err //nolint:wrapcheck // it only ends the connection
	}
	const version09 = "AMQP\x01\x01\x00\x09" // old clients of 0-9-1 send it
	if string(header) == amqp.ProtocolHeader || string(header) == version09 {
		return nil
	}
	c.server.notice("a client of the AMQP port does not speak AMQP 0-9-1: does it use AMQP 1.0, the stream "+
		"protocol, the management API, or TLS where the broker has none?", "peer", c.address(), "header", header)
	time.AfterFunc(closeTimeout, c.cut)
	_, _ = io.WriteString(c.socket.Conn, amqp.ProtocolHeader) // the connection ends in any case
	c.discardInput()
	return errProtocol
}

// expect reads the next method of the handshake.
func expect[M amqp.Method](c *conn) (wanted M, _ error) {
	f, err := c.frames.Next()
	for err == nil && f.Type == amqp.FrameHeartbeat {
		f, err = c.frames.Next()
	}
	if err != nil {
		return wanted, err
	}
	m, _, fault := amqp.DecodeMethod(f.Payload)
	if fault != nil {
		return wanted, fault
	}
	wanted, ok := m.(M)
	if !ok || f.Type != amqp.FrameMethod || f.Channel != 0 {
		return wanted, amqp.Errorf(amqp.CommandInvalid, "expected '%s'", amqp.IDOf(wanted))
	}
	return wanted, nil
}

func (s *Server) properties() amqp.Table {
	var capabilities amqp.Table
	for _, name := range []string{
		"publisher_confirms", "exchange_exchange_bindings", "basic.nack", "consumer_cancel_notify",
		"connection.blocked", "consumer_priorities", "authentication_failure_close", "per_consumer_qos",
		"direct_reply_to",
	} {
		capabilities = append(capabilities, amqp.Field{Name: name, Value: true})
	}
	return amqp.Table{
		{Name: "capabilities", Value: capabilities},
		{Name: "cluster_name", Value: "balsa"}, // the cluster's id is secret from strangers
		{Name: "platform", Value: "Go"},
		{Name: "product", Value: "balsa"},
		{Name: "version", Value: s.Version()},
	}
}

// isOpen says whether the client needs no password.
func (c *conn) isOpen() bool {
	s := c.server
	return s.Password == nil || s.Open != nil && s.Open(c.socket.Conn.LocalAddr())
}

func (c *conn) mechanisms() string {
	switch {
	case c.isOpen():
		return "PLAIN AMQPLAIN ANONYMOUS"
	case c.server.Certificate != nil && c.socket.Certificate != nil:
		return "PLAIN AMQPLAIN EXTERNAL"
	}
	return "PLAIN AMQPLAIN"
}

// start exchanges the properties of both sides, and logs the client in.
func (c *conn) start() error {
	s := c.server
	c.reply(0, &amqp.ConnectionStart{Properties: s.properties(), Mechanisms: c.mechanisms(), Locales: "en_US"})
	m, err := expect[*amqp.ConnectionStartOK](c)
	if err != nil {
		return err
	}
	text := func(name string) string {
		value, _ := amqp.Lookup[string](m.Properties, name)
		return strings.Clone(value[:min(len(value), amqp.MaxShortString)])
	}
	c.name, c.product = text("connection_name"), text("product")
	capabilities, _ := amqp.Lookup[amqp.Table](m.Properties, "capabilities")
	c.wantsCancel, _ = amqp.Lookup[bool](capabilities, "consumer_cancel_notify")
	c.wantsBlocked, _ = amqp.Lookup[bool](capabilities, "connection.blocked")

	if _, fault := s.recentState(); fault != nil { // clients give up after a refused login
		return fault
	}
	c.caller = access.Caller{Principal: acl.Anonymous, Host: c.socket.Host, ClientID: "amqp"}
	if err := c.logIn(m); err != nil {
		return err
	}
	c.user, c.client = bounds.Caller(c.caller.Principal), s.Client(c.caller)
	return nil
}

func (c *conn) logIn(m *amqp.ConnectionStartOK) (err error) {
	s := c.server
	refused := amqp.Errorf(amqp.AccessRefused,
		"Login was refused using authentication mechanism %s. For details see the broker logfile.", m.Mechanism)
	if shown := c.socket.Certificate; shown != nil {
		c.expires = shown.NotAfter
	}
	switch {
	case !slices.Contains(strings.Fields(c.mechanisms()), m.Mechanism):
		return amqp.Errorf(amqp.CommandInvalid, "unknown authentication mechanism '%s'", m.Mechanism)
	case m.Mechanism == "EXTERNAL":
		if c.caller.Principal, err = s.Certificate(c.socket.Certificate); err != nil {
			s.notice("the certificate of an AMQP client names no user", "peer", c.address(), "reason", err)
			return refused
		}
		c.userName = c.caller.Principal.Name
		return nil
	}
	var password string
	if c.userName, password = m.Credentials(); c.isOpen() {
		return nil
	}
	login, err := s.Password(c.alive, c.caller, c.userName, password)
	if _, wrong := errors.AsType[*sasl.Error](err); wrong {
		timers.Sleep(c.alive, failureDelay)
		return refused
	}
	c.caller.Principal, c.lasts = login.User, login.Lasts
	return err
}

// tune agrees on the limits, and reads the virtual host.
func (c *conn) tune() error {
	proposal := amqp.Tuning{ChannelMax: maxChannels, FrameMax: maxFrame, Heartbeat: heartbeatSeconds}
	c.reply(0, &amqp.ConnectionTune{Tuning: proposal})
	t, err := expect[*amqp.ConnectionTuneOK](c)
	if err != nil {
		return err
	}
	c.frameMax, c.channelMax = int(cmp.Or(t.FrameMax, maxFrame)), int(cmp.Or(t.ChannelMax, maxChannels))
	if c.frameMax < amqp.MinFrameSize || c.frameMax > maxFrame || c.channelMax > maxChannels {
		return amqp.Errorf(amqp.NotAllowed, "frame_max is %d and channel_max %d, want %d to %d and at most %d",
			t.FrameMax, t.ChannelMax, amqp.MinFrameSize, maxFrame, maxChannels)
	}
	open, err := expect[*amqp.ConnectionOpen](c)
	if err != nil {
		return err
	}
	if err := c.socket.Authenticated(c.user); err != nil {
		return amqp.Errorf(amqp.NotAllowed, "%v", err)
	}
	c.vhost, c.since = cmp.Or(open.VHost, routing.DefaultVHost), time.Now()
	c.heartbeat = time.Duration(t.Heartbeat) * time.Second
	c.frames.Limit = c.frameMax // as in RabbitMQ, because some clients forget the overhead
	return nil
}

// watchLogin closes the connection when its password ends, or its certificate expires.
func (c *conn) watchLogin() (stop func()) {
	lasts, cancel := cmp.Or(c.lasts, context.Background()), func() {}
	if !c.expires.IsZero() {
		lasts, cancel = context.WithDeadline(lasts, c.expires)
	}
	unwatch := context.AfterFunc(lasts, func() {
		c.fail(amqp.Errorf(amqp.ConnectionForced, "the login of user '%s' has ended", c.userName), 0)
	})
	return func() {
		unwatch()
		cancel()
	}
}
