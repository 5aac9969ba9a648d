package gateway

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/stack"
	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/node/peer"
)

const requestsService peer.Service[request, response] = peer.Requests

// request is a Kafka request that another broker answers on behalf of its caller.
type request struct {
	caller       access.Caller
	key, version int16
	timeout      int64 // in ms: the caller waits no longer for the answer; 0: it has no limit
	body         []byte
}

// Fields implements wire.Message.
func (r *request) Fields(f *wire.Fields) {
	f.Version(1)
	r.caller.Fields(f)
	wire.Int(f, &r.key)
	wire.Int(f, &r.version)
	wire.Int(f, &r.timeout)
	f.Rest(&r.body)
}

var _ peer.Versioned = (*request)(nil)

// RequiredMetadata tells package peer which metadata the other broker needs. Requests that move
// records need none, so that a leader that cannot reach the controller keeps its queues working.
func (r *request) RequiredMetadata(callers uint64) uint64 {
	switch kmsg.Key(r.key) {
	case kmsg.Produce, kmsg.Fetch, kmsg.ShareFetch, kmsg.ShareAcknowledge, kmsg.ShareGroupHeartbeat:
		return 0
	default:
		return callers
	}
}

// response is the encoded body of a Kafka response.
type response struct{ body []byte }

// Fields implements wire.Message.
func (r *response) Fields(f *wire.Fields) { f.Rest(&r.body) }

// serve answers a request that another broker has sent on.
func (g *Gateway) serve(ctx context.Context, _ raft.NodeID, r request) (response, error) {
	if !g.config.Trusted {
		return response{}, ErrUntrusted
	}
	stack.Grow()
	if r.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(r.timeout)*time.Millisecond)
		defer cancel()
	}
	// A partition may use the records after this call has returned, and the frame's memory is then
	// used again.
	body, err := g.config.Local.DoEncoded(ctx, r.caller, r.key, r.version, append([]byte(nil), r.body...))
	return response{body}, err
}

// ask has one broker answer a request.
func (g *Gateway) ask(ctx context.Context, caller access.Caller, node raft.NodeID, req kmsg.Request) (kmsg.Response, error) {
	if node == g.config.Node {
		return g.config.Local.Do(ctx, caller, req)
	}
	body := g.bodies.Fill(req.AppendTo)
	defer g.bodies.Put(body)
	r := request{caller: caller, key: req.Key(), version: req.GetVersion(), body: body}
	end, limited := ctx.Deadline()
	if fetch, ok := req.(*kmsg.ShareFetchRequest); ok {
		var done context.CancelFunc
		ctx, done = g.outliving(ctx, caller, node, fetch)
		defer done()
	}
	var answer response
	var err error
	// A starting broker has no service yet. It has not carried out the request, so any request may
	// be repeated.
	timers.FollowLeader(ctx, followTimeout, func() bool {
		if limited {
			r.timeout = max(time.Until(end).Milliseconds(), 1)
		}
		answer, err = peer.Call(ctx, g.config.Peers, node, requestsService, r)
		return errors.Is(err, raft.ErrNoService)
	})
	if errors.Is(err, raft.ErrNoService) {
		return nil, fmt.Errorf("%s at broker %d: %w", kmsg.NameForKey(req.Key()), node, ErrStarting)
	}
	if err != nil {
		return nil, fmt.Errorf("%s at broker %d: %w", kmsg.NameForKey(req.Key()), node, err)
	}
	resp := req.ResponseKind()
	if len(answer.body) == 0 { // Produce with acks=0
		return resp, nil
	}
	if err := resp.ReadFrom(answer.body); err != nil {
		return nil, fmt.Errorf("%s at broker %d: decode the response: %w", kmsg.NameForKey(req.Key()), node, err)
	}
	return resp, nil
}

// partingTime is how long the answer to a ShareFetch is awaited when its caller has gone.
const partingTime = time.Second

// outliving returns a context for a ShareFetch that another broker answers. It outlives ctx, so
// that no records get lost between the brokers: they would stay locked for a member that never saw
// them. When ctx ends, the member's session is ended there, which makes the broker answer at once.
// The caller then gets the answer, and can release the records in it.
func (g *Gateway) outliving(ctx context.Context, caller access.Caller, node raft.NodeID, req *kmsg.ShareFetchRequest) (context.Context, context.CancelFunc) {
	outliving, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		parting, done := context.WithTimeout(outliving, partingTime)
		defer done()
		end := kmsg.NewPtrShareAcknowledgeRequest()
		end.SetVersion(min(req.GetVersion(), end.MaxVersion()))
		end.GroupID, end.MemberID, end.ShareSessionEpoch = req.GroupID, req.MemberID, finalEpoch
		_, _ = g.ask(parting, caller, node, end) // after an error the answer may come all the same
		<-parting.Done()
		cancel()
	})
	return outliving, func() { stop(); cancel() }
}

// finalEpoch is the epoch of the request that ends a share session.
const finalEpoch = -1
