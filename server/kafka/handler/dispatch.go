package handler

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/rules/bounds"
	"balsa/server/access"
	"balsa/server/kafka/facts"
	"balsa/server/kafka/quota"
)

// ErrUnsupportedVersion means that the API does not serve the request's version. As in Kafka the
// connection is closed, because the format of an answer is unknown.
var ErrUnsupportedVersion = errors.New("API version not supported")

// Dispatcher passes each request to its handler: those of connections by Session.Start, those of
// front ends in this process by Do.
type Dispatcher struct {
	broker *Broker
	served []*servedAPI // by API key; nil: not served
	direct *Session     // of all requests that came by Do
}

// NewDispatcher returns the Dispatcher of b. A broker has only one.
func NewDispatcher(b *Broker) *Dispatcher {
	b.fetchSessionCache = newFetchSessionCache(defaultFetchSessionLimits(b.FetchSessions), b.Partitions, b.Bounds)
	b.shareSessionCache = newShareSessionCache(defaultShareSessionLimits(b.ShareSessions), b.Bounds)
	b.connections = b.Bounds.Ledger(bounds.Connections)
	b.limiter = quota.NewLimiter(time.Now)
	d := &Dispatcher{broker: b}
	d.direct = &Session{dispatcher: d, direct: true}
	for _, a := range apis() {
		if missing := int(a.key) + 1 - len(d.served); missing > 0 {
			d.served = append(d.served, make([]*servedAPI, missing)...)
		}
		d.served[a.key] = &servedAPI{api: a, meter: meter{finder: finderFor(a.key)}}
	}
	return d
}

// find returns the row of an API's table, or nil if the API is not served.
func (d *Dispatcher) find(key int16) *servedAPI {
	if key < 0 || int(key) >= len(d.served) {
		return nil
	}
	return d.served[key]
}

// Software is the name and version of a client's library, as the client states them (KIP-511).
type Software struct{ Name, Version string }

// Session is the state of one connection for the handlers. Start must be called by one goroutine
// only; everything else is safe for concurrent use.
type Session struct {
	dispatcher    *Dispatcher
	direct        bool // of requests that came over no connection; it is never closed
	host          string
	connection    Connection
	sasl          *authentication // nil: the listener has no SASL
	software      atomic.Pointer[Software]
	latest        atomic.Pointer[access.Caller] // of the last request
	order         produceOrder
	shareSessions map[*shareSession]struct{} // its open share sessions; guarded by shareSessionCache.mu
	counted       bool                       // see countConnection
	user          string                     // for whom it is counted
}

// NewSession returns the Session for a connection from host, in Kafka's notation (/127.0.0.1).
func (d *Dispatcher) NewSession(host string) *Session {
	return &Session{dispatcher: d, host: host}
}

// Close ends the share sessions of the connection. It must be called once, after the last request
// was answered.
func (s *Session) Close() {
	s.sasl.unfollow()
	s.uncountConnection()
	s.dispatcher.broker.closeShares(s)
}

// Software returns the client's software. It is empty before the client has sent ApiVersions.
func (s *Session) Software() Software {
	if v := s.software.Load(); v != nil {
		return *v
	}
	return Software{}
}

// Pending is a request of a connection that was started and has to be finished.
type Pending struct {
	Header protocol.RequestHeader
	frame  *protocol.Frame
	call   call
}

// answered returns a Pending whose answer is known.
func answered(h protocol.RequestHeader, frame *protocol.Frame, answer saslOutcome) *Pending {
	return &Pending{Header: h, frame: frame, call: call{Request: Request{Size: len(frame.Bytes())}, outcome: answer}}
}

// Start decodes a request and begins it. waiting becomes Request.Waiting. After an error the
// connection must be closed.
func (s *Session) Start(waiting context.Context, frame *protocol.Frame) (*Pending, error) {
	if err := s.dispatcher.broker.checkStarted(frame); err != nil {
		return nil, err
	}
	if s.sasl != nil {
		if p, err := s.sasl.start(waiting, frame); p != nil || err != nil {
			return p, err
		}
	}
	if err := s.countConnection(); err != nil {
		return nil, err
	}
	var work stopwatch
	work.resume()
	h, body, err := protocol.ParseRequestHeader(frame.Bytes())
	if err != nil {
		return nil, fmt.Errorf("parse request header: %w", err)
	}
	api := s.dispatcher.find(h.Key)
	if api == nil {
		return nil, fmt.Errorf("%w: %s (key %d) v%d", protocol.ErrUnknownAPI, kmsg.NameForKey(h.Key), h.Key, h.Version)
	}
	p := &Pending{Header: h, frame: frame}
	p.call = call{api: api, Request: Request{
		Client: Client{ID: h.ClientID, Host: s.host}, Caller: s.note(s.Caller(h.ClientID)), Header: h, Waiting: waiting, Size: len(frame.Bytes()),
		session: s, began: work.since, work: work,
	}}
	if p.call.login.credentialEnd = s.connection.Expires; s.sasl != nil {
		p.call.login = s.sasl.login
	}
	if h.Version < api.min || h.Version > api.max {
		if h.Key != int16(kmsg.ApiVersions) {
			return nil, unsupportedVersion(&h, api.min, api.max)
		}
		p.call.decision.Refused = unsupportedApiVersions(api.api)
		return p, nil
	}
	if p.call.Body, err = protocol.DecodeRequest(h, body); err != nil {
		return nil, err
	}
	if v, ok := p.call.Body.(*kmsg.ApiVersionsRequest); ok && v.ClientSoftwareName != "" {
		s.software.Store(&Software{Name: v.ClientSoftwareName, Version: v.ClientSoftwareVersion})
	}
	p.call.begin(s.dispatcher.broker)
	return p, nil
}

// unsupportedVersion returns an ErrUnsupportedVersion that names the client. Old clients do not tell
// their software, so their id has to do.
func unsupportedVersion(h *protocol.RequestHeader, least, most int16) error {
	return fmt.Errorf("%w: %s v%d of client id %.100q, want v%d to v%d",
		ErrUnsupportedVersion, kmsg.NameForKey(h.Key), h.Version, h.ClientID, least, most)
}

// TooOld returns an ErrUnsupportedVersion for a Produce request that is refused because of its
// version. Unlike other such requests it gets an answer, so Start returns no error for it.
func (p *Pending) TooOld() error {
	if p.call.api == nil || !p.Produces() || p.Header.Version >= minProduceVersion {
		return nil
	}
	return unsupportedVersion(&p.Header, minProduceVersion, p.call.api.max)
}

// Produces says whether this is a Produce request. It waits for the disk, never for its client.
func (p *Pending) Produces() bool { return p.Header.Key == int16(kmsg.Produce) }

// heavyRequest is the size in bytes from which on an administrative request is heavy. It names some
// thousand topics, groups or configs.
const heavyRequest = 64 << 10

// Heavy says whether this is an administrative request whose answer may need much memory and time.
// Only one heavy request may be processed at a time, until its answer is sent.
func (p *Pending) Heavy() bool {
	return p.call.Size >= heavyRequest && p.call.api != nil && p.call.api.is.Has(facts.Heavy)
}

// Principal returns who has sent the request.
func (p *Pending) Principal() acl.Principal { return p.call.Caller.Principal }

// Ready says whether the outcome of a Produce request is known, so that Finish returns at once. For
// requests whose work is done by Finish it is false.
func (p *Pending) Ready() bool { return p.call.outcome != nil && p.call.outcome.ready() }

// Finish waits for the outcome and returns the answer. The caller must release it. Finish must be
// called once.
func (p *Pending) Finish(ctx context.Context) Reply { return p.call.finish(ctx) }

// Release returns the request's buffer to its pool, unless a pending write still uses it. It must
// be called once, after Finish and after the release of the reply.
func (p *Pending) Release() {
	if p.call.outcome == nil || p.call.outcome.ready() {
		p.frame.Release()
	}
}
