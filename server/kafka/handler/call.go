package handler

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/kafkaerr"
	"balsa/server/access"
	"balsa/server/kafka/facts"
)

// Request is one decoded request.
type Request struct {
	Client Client // the part of Caller that coordinators know
	Caller access.Caller
	// Rights decides which operations the caller may run; nil if authorisation is off. Most
	// handlers need not use it, because the API's guard has checked the request.
	Rights *access.Rights
	Header protocol.RequestHeader
	Body   kmsg.Request
	// Waiting ends when there is no point in waiting any longer: the client has disconnected, or
	// the broker is shutting down.
	Waiting context.Context
	Size    int // in bytes, without the length in front

	session *Session  // the connection
	began   time.Time // when the broker had read the request
	work    stopwatch
	charged bool // the handler has already charged the client's quotas

	login      login
	authorizer *acl.Authorizer // of Rights
	// refusedByOwners says that package ownership has refused. It also reads the ACLs of other users.
	refusedByOwners bool
}

// Reply is the answer to a request. Call Release after it was written, or if it will not be.
type Reply struct {
	Message kmsg.Response // nil if the answer is in Frame, or if there is none (Produce with acks=0)
	// Frame is an encoded response without its records. Records[i] belong at position Cuts[i] of
	// Frame.
	Frame   []byte
	Cuts    []int
	Records []log.Slice
	// Close is the reason to close the connection instead of answering.
	Close error
	// Throttle is how long the connection must not be read after the answer, because the client has
	// exceeded a quota.
	Throttle time.Duration

	errors []int16       // the error codes in Frame
	sent   *atomic.Int64 // see Sent
}

// Release releases the records, with the files and the memory that they hold.
func (r *Reply) Release() {
	for i := range r.Records {
		r.Records[i].Release()
	}
	r.Records = nil
}

// servedAPI is a row of the API table, with the metrics of its requests.
type servedAPI struct {
	api

	meter meter
}

// call is a request on its way through the broker. Requests of all protocols take the same way:
// begin, then finish. The steps have this order:
//
//  1. The guard checks the caller's rights.
//  2. The handler makes the answer.
//  3. The guard completes the answer.
//  4. The audit log, the client's quotas and the request metrics take note of it.
type call struct {
	Request

	api      *servedAPI // nil: the request is part of an authentication, and outcome answers it
	decision access.Verdict
	outcome  outcome // nil: finish does all the work
}

// outcome is the future answer to a request that began on the connection's reading goroutine. It is
// a *producing or a saslOutcome.
type outcome interface {
	// finish returns the answer. It is called on the answering goroutine of the connection, in the
	// order of arrival, and may block. When ctx ends it gives up.
	finish(ctx context.Context) Reply
	// ready says whether the outcome is known, so that finish does not block. Before that, the
	// request's buffer must not be reused.
	ready() bool
}

// begin starts a Produce request on the calling goroutine, so the produces of a connection keep
// their order. Other requests wait for finish.
func (c *call) begin(b *Broker) {
	if c.api.key == kmsg.Produce && c.admit(b) {
		c.outcome = b.startProduce(&c.Request)
	}
	c.work.pause()
}

// finish returns the answer. It may block, and must be called once.
func (c *call) finish(ctx context.Context) Reply {
	if c.api == nil {
		return c.outcome.finish(ctx)
	}
	b := c.session.dispatcher.broker
	reply := c.handle(ctx, b)
	if c.decision.Complete != nil {
		c.complete(&reply)
	}
	if reply.Close == nil && c.doubtsRefusal(ctx, b) {
		reply.Close = kafkaerr.ErrIsolated
	}
	b.Audit.Answered(c.Caller, c.Rights, c.Body, reply.Message)
	b.charge(&c.Request, &reply)
	c.api.meter.answered(&c.Request, &reply)
	return reply
}

// handle returns the answer of the request's handler, unless the request was refused.
func (c *call) handle(ctx context.Context, b *Broker) Reply {
	if c.outcome != nil {
		return c.outcome.finish(ctx)
	}
	if err := c.login.ended(); err != nil { // while the request waited behind others
		return Reply{Close: err}
	}
	if c.decision.Refused == nil && c.api.answer != nil {
		if c.api.is.Has(facts.Awaited) {
			var stop func()
			ctx, stop = b.untilAbandoned(ctx, c.Waiting)
			defer stop()
		}
		if err := c.checkContact(ctx, b); err != nil {
			return Reply{Close: err}
		}
		c.work.resume()
		if c.admit(b) {
			return c.api.answer(b, ctx, &c.Request)
		}
	}
	if c.expectsNoResponse() {
		return Reply{Close: errRefused}
	}
	return Reply{Message: c.decision.Refused}
}

// admit lets the API's guard check the caller's rights. It returns false if the whole request is
// refused. It runs just before the handler, so a request sees the changes that earlier requests of
// its connection made to the ACLs.
func (c *call) admit(b *Broker) bool {
	if !c.renewRights(b) {
		return true // authorisation is off
	}
	c.decision = c.api.needs(c.Rights, c.Body)
	return c.decision.Refused == nil
}

// complete adds the answers for the elements that the guard removed from the request. If the client
// waits for no answer, it closes the connection instead.
func (c *call) complete(reply *Reply) {
	switch {
	case reply.Message != nil:
		c.decision.Complete(reply.Message)
	case c.expectsNoResponse() && reply.Close == nil:
		reply.Close = errRefused
	}
}

// errRefused is the reason to close the connection of a client that may not produce and waits for
// no answer. As in Kafka, that is the only way to tell it.
var errRefused = errors.New("not authorized to produce with acks=0")

// expectsNoResponse says whether the client waits for no answer: Produce with acks=0.
func (c *call) expectsNoResponse() bool {
	req, ok := c.Body.(*kmsg.ProduceRequest)
	return ok && req.Acks == 0
}
