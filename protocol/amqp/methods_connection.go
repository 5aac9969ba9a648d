package amqp

import "strings"

// ConnectionStart is connection.start.
type ConnectionStart struct {
	Properties Table
	Mechanisms string
	Locales    string
}

func (m *ConnectionStart) fields(c *coder) {
	c.octet(new(uint8(0)))
	c.octet(new(uint8(9)))
	c.table(&m.Properties)
	c.longString(&m.Mechanisms)
	c.longString(&m.Locales)
}

// ConnectionStartOK is connection.start-ok.
type ConnectionStartOK struct {
	Properties Table
	Mechanism  string
	Response   string
	Locale     string
}

func (m *ConnectionStartOK) fields(c *coder) {
	c.table(&m.Properties)
	c.shortStrings(&m.Mechanism)
	c.longString(&m.Response)
	c.shortStrings(&m.Locale)
}

// Credentials returns the user and the password of the mechanisms PLAIN and AMQPLAIN. Both are empty
// if the response is malformed.
func (m *ConnectionStartOK) Credentials() (user, password string) {
	if m.Mechanism == "AMQPLAIN" { // a table without its length
		var c coder
		c.longString(&m.Response)
		t, _ := DecodeTable(c.b)
		user, _ = Lookup[string](t, "LOGIN")
		password, _ = Lookup[string](t, "PASSWORD")
	} else if parts := strings.SplitN(m.Response, "\x00", 3); len(parts) == 3 {
		user, password = parts[1], parts[2]
	}
	return user, password
}

// ConnectionOpen is connection.open.
type ConnectionOpen struct{ VHost string }

func (m *ConnectionOpen) fields(c *coder) {
	c.shortStrings(&m.VHost)
	c.shortStrings(new(string))
	c.bits()
}

// ConnectionOpenOK is connection.open-ok.
type ConnectionOpenOK struct{}

func (*ConnectionOpenOK) fields(c *coder) { c.shortStrings(new(string)) }

// ConnectionBlocked is connection.blocked.
type ConnectionBlocked struct{ Reason string }

func (m *ConnectionBlocked) fields(c *coder) { c.shortStrings(&m.Reason) }

// ConnectionUpdateSecret is connection.update-secret.
type ConnectionUpdateSecret struct {
	Secret string
	Reason string
}

func (m *ConnectionUpdateSecret) fields(c *coder) {
	c.longString(&m.Secret)
	c.shortStrings(&m.Reason)
}

// ChannelOpen is channel.open.
type ChannelOpen struct{}

func (*ChannelOpen) fields(c *coder) { c.shortStrings(new(string)) }

// ChannelOpenOK is channel.open-ok.
type ChannelOpenOK struct{}

func (*ChannelOpenOK) fields(c *coder) { c.longString(new(string)) }

// ChannelFlow is channel.flow.
type ChannelFlow struct{ Active bool }

func (m *ChannelFlow) fields(c *coder) { c.bits(&m.Active) }

// ChannelFlowOK is channel.flow-ok.
type ChannelFlowOK struct{ Active bool }

func (m *ChannelFlowOK) fields(c *coder) { c.bits(&m.Active) }

// AccessRequest is access.request.
type AccessRequest struct{}

func (*AccessRequest) fields(c *coder) {
	c.shortStrings(new(string))
	c.bits()
}

// AccessRequestOK is access.request-ok.
type AccessRequestOK struct{ Ticket uint16 }

func (m *AccessRequestOK) fields(c *coder) { c.short(&m.Ticket) }

// Tuning has the limits of a connection. 0 means none, and Heartbeat is in seconds.
type Tuning struct {
	ChannelMax uint16
	FrameMax   uint32
	Heartbeat  uint16
}

func (m *Tuning) fields(c *coder) {
	c.short(&m.ChannelMax)
	c.long(&m.FrameMax)
	c.short(&m.Heartbeat)
}

// Close says why a connection or a channel is closed.
type Close struct {
	Code  Code
	Text  string
	Cause MethodID
}

func (m *Close) fields(c *coder) {
	unsigned(c, 2, &m.Code)
	c.shortStrings(&m.Text)
	unsigned(c, 4, &m.Cause)
}

type (
	// ConnectionTune is connection.tune.
	ConnectionTune struct{ Tuning }
	// ConnectionTuneOK is connection.tune-ok.
	ConnectionTuneOK struct{ Tuning }
	// ConnectionClose is connection.close.
	ConnectionClose struct{ Close }
	// ConnectionCloseOK is connection.close-ok.
	ConnectionCloseOK struct{ noFields }
	// ConnectionUnblocked is connection.unblocked.
	ConnectionUnblocked struct{ noFields }
	// ConnectionUpdateSecretOK is connection.update-secret-ok.
	ConnectionUpdateSecretOK struct{ noFields }
	// ChannelClose is channel.close.
	ChannelClose struct{ Close }
	// ChannelCloseOK is channel.close-ok.
	ChannelCloseOK struct{ noFields }
)
