package sqs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/memory"
	"balsa/internal/throttle"
	"balsa/protocol/acl"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/bounds"
	"balsa/server/access"
	"balsa/server/sqs/wire"
)

// Queues are the queues of the cluster, as one caller may use them. *queue.Pool implements it.
type Queues interface {
	Send(ctx context.Context, name string, records ...*kgo.Record) kgo.ProduceResults
	Receive(ctx context.Context, name string, o queue.ReceiveOptions) ([]queue.Message, error)
	Settle(ctx context.Context, kind queue.Kind, span time.Duration, receipts ...queue.Receipt) map[queue.Receipt]error
	// Exists needs only the right to describe the topic.
	Exists(ctx context.Context, name string) error
	Names(ctx context.Context) ([]string, error)
	List(ctx context.Context) ([]queue.Info, error)
	Create(ctx context.Context, spec queue.Spec) (queue.Created, error)
	Drop(ctx context.Context, name string) error
	Purge(ctx context.Context, name string) ([]queue.Stored, error)
	Settings(ctx context.Context, name string) (queue.Settings, error)
	Configure(ctx context.Context, name string, s queue.Settings) error
	Describe(ctx context.Context, groups ...string) (map[string]queue.States, error)
	Redrive(ctx context.Context, name string, o queue.RedriveOptions) (queue.Redriven, error)
}

// Config holds what a Handler uses.
type Config struct {
	// Queues returns the queues for a caller. It is called for each request.
	Queues func(access.Caller) Queues
	// Topic finds the topic of a queue in this node's metadata; ok is false if there is none.
	Topic func(ctx context.Context, name string) (t Topic, ok bool)
	// Length counts the messages of a queue for a caller that may describe it.
	Length func(ctx context.Context, caller access.Caller, name string) (ready, inFlight, delayed int64, _ error)
	// Isolation knows whether this node is in contact with its cluster. Nil: it always is.
	Isolation kafkaerr.Isolation
	// Forward may let another node answer a request, and reports whether it has. It may be nil.
	Forward func(w http.ResponseWriter, r *http.Request, body []byte) bool
	// MaxConnections returns the limit of the port. Each waiting call has a connection, so a user's
	// share of the calls is its share of the port. May be nil.
	MaxConnections func() int
	// Open says whether a request needs no valid credentials. Nil: none does, unless Key is nil.
	Open func(*http.Request) bool
	// Key finds an access key by its id. If it is nil, clients need no valid credentials.
	Key func(id string) (key Key, ok bool)
	// Lasts returns a context that ends with an access key. Calls that wait, and move tasks, end with
	// it. May be nil.
	Lasts func(id string) context.Context
	// MayDescribe says whether a caller may know that a queue exists. Nil: every caller may.
	MayDescribe func(caller access.Caller, action, queue string) bool
	// Receiving learns that a caller asks for messages, and for how long it may wait. May be nil.
	Receiving func(caller access.Caller, queue string, wait time.Duration)
	// Strangers gets a line for each request without a valid signature. May be nil.
	Strangers *access.Audit
	// DiskEncrypted says that the operator has encrypted the disks. Only then queues can have
	// SqsManagedSseEnabled.
	DiskEncrypted bool
	Limits        Limits
	Bounds        *bounds.Guard // learns of refusals at Limits.Waiting; may be nil
	Logger        *slog.Logger
	Now           func() time.Time
}

// Topic is the topic of a queue.
type Topic struct {
	ID     [16]byte
	Extras Extras
	Delays bool // messages that do not ask for a delay get one
	// Deduplicates says that the queue recognises repeated messages by their ids.
	Deduplicates bool
	// Content says that messages without an id repeat each other if their bodies are the same.
	Content bool
	Lock    string // share.record.lock.duration.ms of the queue's group; empty: the default
}

// Key is an access key.
type Key struct {
	Secret string
	Owner  acl.Principal // requests that are signed with the key are those of its owner
}

// Limits bound the memory and goroutines that clients use.
type Limits struct {
	BodyBytes int64 // of all requests that are being read or answered
	Waiting   int   // calls of ReceiveMessage that wait for messages
}

// DefaultLimits returns limits that fit the memory of this process.
func DefaultLimits() Limits {
	return Limits{BodyBytes: memory.SQSRequests.Bytes(), Waiting: int(bounds.WaitingCalls.Bound().All)}
}

const (
	// maxBodyBytes is the size of the largest request: a megabyte of messages, in JSON or a form. There
	// a character can take six bytes.
	maxBodyBytes = 6*maxMessageBytes + 256<<10
	bodyTime     = 30 * time.Second // for a client to send a request
	callTime     = 55 * time.Second // for an answer; SDKs give up after a minute
	createTime   = 30 * time.Second
)

// Handler answers the requests of clients of SQS. Safe for concurrent use.
type Handler struct {
	config  Config
	bytes   atomic.Int64   // of request bodies in memory
	waiting *bounds.Ledger // calls that wait for messages
	meters  sync.Map       // *meter by the name of the action
	lists   throttle.CPU   // see respond

	stopping context.Context // ends when the node stops
	stop     context.CancelFunc
	moves    sync.WaitGroup
	// changes has a value while a call reads, changes and writes extras. Unlike a mutex, it lets others
	// wait no longer than their contexts.
	changes chan struct{}
}

// New returns a Handler. Call Stop at the end.
func New(c Config) *Handler {
	h := &Handler{config: c, changes: make(chan struct{}, 1), waiting: c.Bounds.Ledger(bounds.WaitingCalls)}
	h.stopping, h.stop = context.WithCancel(context.Background())
	return h
}

// Stop answers the calls that wait for messages, and ends move tasks. It returns when these have
// saved their state, or when ctx ends.
func (h *Handler) Stop(ctx context.Context) {
	h.stop()
	saved := make(chan struct{})
	go func() {
		h.moves.Wait()
		close(saved)
	}()
	select {
	case <-saved:
	case <-ctx.Done():
	}
}

// call is one request.
type call struct {
	*Handler

	http   *http.Request
	action string
	caller access.Caller
	lasts  context.Context // ends with the caller's access key
	queues Queues
	hidden atomic.Bool // the caller has named a queue that it may not describe
	// unknown says that the caller has named a queue about which this node cannot be sure.
	unknown atomic.Bool
}

func (h *Handler) now() time.Time { return h.config.Now() }

// ServeHTTP answers one request.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if isForeign(r) {
		h.config.Strangers.Refused(strangerOf(r), "call", "sent by a page of another site")
		http.Error(w, "web pages of other sites may not use this port", http.StatusForbidden)
		return
	}
	if (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.URL.RawQuery == "" {
		introduce(w, r)
		return
	}
	body, status, err := h.readBody(w, r)
	defer h.bytes.Add(-int64(cap(body)))
	if err != nil {
		http.Error(w, err.Error(), status)
		return
	}
	if h.config.Forward != nil && h.config.Forward(w, r, body) {
		return
	}
	decoded, err := wire.Decode(r, body)
	if err != nil {
		decoded.Refuse(w, refusal(err))
		return
	}
	began := time.Now()
	response, err := h.serve(r, body, decoded.Action, decoded.Request)
	h.meter(decoded.Action).answered(began, err)
	if err != nil {
		refused := refusal(err)
		if errors.Is(err, kafkaerr.ErrIsolated) || refused.Type == wire.RequestThrottled.Type {
			w.Header().Set("Connection", "close") // for other users; and the next try may reach another node
		}
		decoded.Refuse(w, refused)
		return
	}
	h.respond(r.Context(), w, decoded, response)
}

// serve carries out a request for the caller who signed it.
func (h *Handler) serve(r *http.Request, body []byte, action string, request any) (response any, err error) {
	if kafkaerr.StaysIsolated(r.Context(), h.config.Isolation) { // its queues, keys and ACLs may be old
		return nil, kafkaerr.ErrIsolated
	}
	c, err := h.authenticate(r, body)
	if err == nil {
		err = c.checkKey()
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), callTime)
	defer cancel()
	c.action, c.queues = action, h.config.Queues(c.caller)
	response, err = c.answer(ctx, request)
	switch {
	case err != nil && c.hidden.Load():
		return nil, errHidden
	case err != nil && c.unknown.Load():
		return nil, kafkaerr.ErrIsolated
	}
	return response, err
}

// readBody reads a request within the limits of time and memory. The caller gives the capacity of
// the body back.
func (h *Handler) readBody(w http.ResponseWriter, r *http.Request) (body []byte, status int, err error) {
	if r.ContentLength > maxBodyBytes {
		return nil, http.StatusRequestEntityTooLarge, fmt.Errorf("a request can have %d bytes", maxBodyBytes)
	}
	control := http.NewResponseController(w)
	// Without deadlines, as in tests, a client has any time.
	_ = control.SetReadDeadline(time.Now().Add(bodyTime))
	defer func() { _ = control.SetReadDeadline(time.Time{}) }()
	body = make([]byte, 0, 512)
	h.bytes.Add(int64(cap(body)))
	for {
		if len(body) == cap(body) {
			before := cap(body)
			body = append(body, 0)[:len(body)]
			if h.bytes.Add(int64(cap(body)-before)) > h.config.Limits.BodyBytes {
				return body, http.StatusServiceUnavailable, errors.New("this node has too many requests, try again")
			}
		}
		n, err := r.Body.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		switch {
		case errors.Is(err, io.EOF):
			return body, 0, nil
		case err != nil:
			return body, http.StatusRequestTimeout, fmt.Errorf("read the request: %w", err)
		case len(body) > maxBodyBytes:
			return body, http.StatusRequestEntityTooLarge, fmt.Errorf("a request can have %d bytes", maxBodyBytes)
		}
	}
}

// isForeign says whether a browser sends the request for a page of another site. Such a page can send
// forms to any address that the browser reaches, and this port may need no credentials.
func isForeign(r *http.Request) bool {
	site, origin := r.Header.Get("Sec-Fetch-Site"), r.Header.Get("Origin")
	if site != "" {
		return site != "same-origin" && site != "none"
	}
	_, host, _ := strings.Cut(origin, "://")
	return origin != "" && host != r.Host
}

// topic is the topic of a queue with its extras.
type topic struct {
	id           [16]byte
	delays       bool
	fifo         bool
	deduplicates bool
	content      bool // see Topic.Content
	hidesNothing bool // the visibility timeout is 0
	extras       Extras
}

// anyTopic finds the topic of a queue, whatever the rights of the caller are.
func (h *Handler) anyTopic(ctx context.Context, name string) (topic, bool) {
	t, ok := h.config.Topic(ctx, name)
	if !ok {
		return topic{}, false
	}
	return topic{
		id: t.ID, delays: t.Delays, fifo: IsFifo(name), content: t.Content,
		hidesNothing: t.Extras.hidesNothing(t.Lock), extras: t.Extras,
		deduplicates: t.Deduplicates,
	}, true
}

// introduce explains this port to people who open it with a browser or curl.
func introduce(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if r.URL.Path != "/" {
		w.WriteHeader(http.StatusNotFound)
	}
	base := baseURL(r)
	fmt.Fprintf(w, `balsa serves its queues here with the protocol of Amazon SQS. Point any AWS SDK to %s, or try:

  curl '%s/?Action=CreateQueue&QueueName=jobs'
  curl '%s/jobs?Action=SendMessage' -d MessageBody=hello
  curl '%s/jobs?Action=ReceiveMessage&WaitTimeSeconds=20'
`, base, base, base, base)
}
