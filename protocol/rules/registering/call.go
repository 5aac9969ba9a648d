package registering

import "balsa/internal/wire"

// Call is an HTTP request to the registry, inside a Kafka request (tagged.Registry). So commands and the
// console need neither the registry's address nor a second login.
type Call struct {
	Method string
	Target string // the escaped path, and the query
	Body   []byte
}

// Fields implements wire.Message.
func (c *Call) Fields(f *wire.Fields) {
	f.Version(1)
	f.Str(&c.Method)
	f.Str(&c.Target)
	wire.Bytes(f, &c.Body)
}

// Answer is the response to a Call.
type Answer struct {
	Status int32
	Body   []byte
}

// Fields implements wire.Message.
func (a *Answer) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Int(f, &a.Status)
	wire.Bytes(f, &a.Body)
}
