package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
)

// Client identifies the sender of a request.
type Client struct {
	ID   string // client.id
	Host string // remote address in Kafka's form: /127.0.0.1
	// Rights limit the topics that the client may describe and create; nil: all topics. They are
	// not part of a member's state.
	Rights Rights
	// Keeper is the client's user; nil: it may make every queue keep its records. It is not part of
	// a member's state either.
	Keeper Keeper
}

// Rights say which topics a client may describe and create. Safe for concurrent use.
type Rights interface {
	MayDescribe(topic string) bool
	MayCreate(topic string) bool
}

// Reply takes the response to one request. It is called once, must not block, and must not call the
// Leader.
type Reply func(kmsg.Response)

// call is a request that is being handled.
type call[R kmsg.Request] struct {
	now    time.Time
	client Client
	req    R
	reply  Reply
}

// whenDurable returns the callback for a write on which the response to req depends. It sends resp,
// or the error of the write.
func whenDurable(req kmsg.Request, resp kmsg.Response, reply Reply) func(err *kerr.Error) {
	return func(err *kerr.Error) {
		if err != nil {
			resp = parts.Refuse(req, err)
		}
		reply(resp)
	}
}
