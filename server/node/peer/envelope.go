package peer

import (
	"context"

	"balsa/internal/wire"
	"balsa/raft"
)

// enveloped is added to the number of a service whose messages travel in envelopes. All calls between
// connected brokers do. The plain number takes the bare message, see byAddress.
const enveloped = 128

// envelope is a call or an answer with its basis.
type envelope struct {
	basis
	refusal string // why the call is stale; empty in a call, and if there is an answer
	message []byte
}

// Fields implements wire.Message.
func (e *envelope) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Fixed64(f, &e.process)
	wire.Int(f, &e.term)
	wire.Uint(f, &e.metadata)
	f.Str(&e.refusal)
	f.Rest(&e.message)
}

// register passes the calls of a service to the handler that serve returns for their basis.
func (p *Peers) register(service uint8, serve func(call basis) raft.Service) {
	if p.state != nil {
		p.transport.Handle(enveloped+service, func(ctx context.Context, from raft.NodeID, b []byte) ([]byte, error) {
			var call, answer envelope
			err := Decode(b, &call)
			if err != nil {
				return nil, err
			}
			answer.basis = p.state.basis(p.Node())
			answer.message, err = serve(call.basis)(ctx, from, call.message)
			// An error that only wraps a staleError is from a call that the handler has made.
			if reason, refused := err.(staleError); refused { //nolint:errorlint // see above
				answer.refusal = string(reason)
			} else if err != nil {
				return nil, err
			}
			return Encode(&answer), nil
		})
	}
	if p.state == nil || byAddress(service) {
		p.transport.Handle(service, serve(basis{}))
	}
}

// call is raft.Host.Call with a basis. The error wraps ErrNotKnown if the call or the answer is stale.
func (p *Peers) call(ctx context.Context, to raft.NodeID, service uint8, request wire.Message) ([]byte, error) {
	if p.state == nil {
		return p.transport.Call(ctx, to, service, Encode(request))
	}
	call := p.buffers.Fill(func(b []byte) []byte { // the message is the envelope's last field
		return wire.Append(wire.Append(b, &envelope{basis: p.state.basis(p.Node())}), request)
	})
	defer p.buffers.Put(call)
	b, err := p.transport.Call(ctx, to, enveloped+service, call)
	if err != nil {
		return nil, err
	}
	var answer envelope
	if err := Decode(b, &answer); err != nil {
		return nil, err
	}
	if answer.refusal != "" {
		return nil, staleError(answer.refusal)
	}
	return answer.message, p.accept(service, to, answer.basis)
}

// link is the knowledge about the process of another node.
type link struct {
	process uint64
	ended   uint64 // the process before; the numbers are random, so they have no order
}

// link returns the knowledge about the process to which this broker is connected.
func (p *Peers) link(node raft.NodeID) link {
	p.linksMu.Lock()
	defer p.linksMu.Unlock()
	l := p.links[node]
	if process := p.state.Process(node); process != l.process {
		l = link{process: process, ended: l.process}
		p.links[node] = l
	}
	return l
}
