package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"balsa/internal/bytepool"
	"balsa/internal/invariant"
	"balsa/internal/wire"
	"balsa/raft"
)

// Transport carries encoded messages between the brokers. It is implemented by raft.Host.
type Transport interface {
	Node() raft.NodeID
	Call(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error)
	Handle(service uint8, f raft.Service)
}

// Peers makes calls to the brokers of the cluster, and answers theirs. All functions on it are safe
// for concurrent use.
type Peers struct {
	transport Transport
	logger    *slog.Logger
	state     *State // nil: calls have no basis

	linksMu sync.Mutex // guards links
	links   map[raft.NodeID]link

	buffers bytepool.Growing // for requests in envelopes

	mu       sync.RWMutex
	handlers map[uint8]any // func(context.Context, raft.NodeID, Q) (A, error), by service
}

// New returns a Peers that neither sends nor compares a basis.
func New(t Transport, logger *slog.Logger) *Peers {
	return &Peers{transport: t, logger: logger, handlers: map[uint8]any{}}
}

// NewWithState returns the Peers of a broker. Its calls and answers carry their basis, and it
// refuses the stale ones. t must not use a payload after its Call has returned.
func NewWithState(t Transport, state State, logger *slog.Logger) *Peers {
	p := New(t, logger)
	p.state, p.links = &state, map[raft.NodeID]link{}
	return p
}

// Node returns the id of this broker.
func (p *Peers) Node() raft.NodeID { return p.transport.Node() }

// Handle registers the function that answers the requests to a service on this broker. The memory
// of a request may be used again when the function has returned.
func Handle[Q, A any, PQ message[Q], PA message[A]](
	p *Peers, s Service[Q, A], answer func(ctx context.Context, from raft.NodeID, request Q) (A, error),
) {
	invariant.Check(services[s].name != "", "service %d is not in the list of services", s)
	checked := func(call basis) func(context.Context, raft.NodeID, Q) (A, error) {
		return func(ctx context.Context, from raft.NodeID, request Q) (none A, err error) {
			if err := p.admit(ctx, uint8(s), from, call, PQ(&request)); err != nil {
				return none, err
			}
			a, err := answer(ctx, from, request)
			if stale := p.checkLeader(uint8(s), call); stale != nil {
				return none, stale
			}
			return a, err
		}
	}
	p.mu.Lock()
	p.handlers[uint8(s)] = checked(basis{})
	p.mu.Unlock()
	p.register(uint8(s), func(call basis) raft.Service { return Encoded[Q, A, PQ, PA](s, checked(call)) })
}

// encoded is a message of any type.
type encoded []byte

// Fields implements wire.Message.
func (e *encoded) Fields(f *wire.Fields) { f.Rest((*[]byte)(e)) }

// Encoded returns a handler that takes and returns encoded messages, for raft.Host.Handle.
func Encoded[Q, A any, PQ message[Q], PA message[A]](
	s Service[Q, A], answer func(ctx context.Context, from raft.NodeID, request Q) (A, error),
) raft.Service {
	limit := services[s]
	return func(ctx context.Context, from raft.NodeID, payload []byte) ([]byte, error) {
		if len(payload) > limit.bytes {
			return nil, fmt.Errorf("%w: %d bytes, at most %d are allowed", ErrMalformed, len(payload), limit.bytes)
		}
		var request Q
		if err := Decode(payload, PQ(&request)); err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, limit.timeout)
		defer cancel()
		a, err := answer(ctx, from, request)
		if err != nil {
			return nil, err
		}
		return Encode(PA(&a)), nil
	}
}

// Call sends a request to a broker and returns its answer. If that is this broker, the handler is
// called directly and gets the request itself, not a copy.
//
// The error is raft.ErrUnreachable if there is no connection, raft.ErrNoService if the broker does not
// offer the service, ErrNotKnown if the call or the answer is stale, or a *raft.RemoteError if the
// request failed there.
func Call[Q, A any, PQ message[Q], PA message[A]](
	ctx context.Context, p *Peers, to raft.NodeID, s Service[Q, A], request Q,
) (A, error) {
	ctx, cancel := context.WithTimeout(ctx, services[s].timeout)
	defer cancel()
	if to == p.Node() {
		p.mu.RLock()
		answer, ok := p.handlers[uint8(s)].(func(context.Context, raft.NodeID, Q) (A, error))
		p.mu.RUnlock()
		invariant.Check(ok, "service %s is not registered", Name(uint8(s)))
		return answer(ctx, to, request)
	}
	return send[A, PA](ctx, p, to, uint8(s), PQ(&request))
}

// CallEach sends a request to several other brokers at once, and passes each outcome to done. It
// returns after the last one. done is not called concurrently.
func CallEach[Q, A any, PQ message[Q], PA message[A]](
	ctx context.Context, p *Peers, to []raft.NodeID, s Service[Q, A], request Q, done func(node raft.NodeID, answer A, err error),
) {
	ctx, cancel := context.WithTimeout(ctx, services[s].timeout)
	defer cancel()
	payload := encoded(Encode(PQ(&request)))
	var mu sync.Mutex // held during done
	var wg sync.WaitGroup
	for _, node := range to {
		if node == p.Node() {
			continue
		}
		wg.Go(func() {
			answer, err := send[A, PA](ctx, p, node, uint8(s), &payload)
			mu.Lock()
			defer mu.Unlock()
			done(node, answer, err)
		})
	}
	wg.Wait()
}

func send[A any, PA message[A]](
	ctx context.Context, p *Peers, to raft.NodeID, service uint8, request wire.Message,
) (answer A, err error) {
	b, err := p.call(ctx, to, service, request)
	if err == nil {
		err = Decode(b, PA(&answer))
	}
	if err == nil {
		return answer, nil
	}
	var zero A
	if !errors.Is(err, raft.ErrUnreachable) && !errors.Is(ctx.Err(), context.Canceled) {
		p.logger.Debug("a call to another broker failed", "service", Name(service), "node", to, "err", err)
	}
	return zero, fmt.Errorf("call %s of node %d: %w", Name(service), to, err)
}
