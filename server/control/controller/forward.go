package controller

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/response"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

const forwardService peer.Service[forwarded, forwardedAnswer] = peer.Controller

// forwarded is a request that a broker sends to the leader.
type forwarded struct {
	left uint32 // how long the sender will wait, in milliseconds
	inquiry
}

const (
	forwardVersion   = 1 // of both messages
	principalVersion = 2 // of requests with a principal
	identityVersion  = 3 // of requests with a principal and an identity
)

// Fields implements wire.Message.
func (r *forwarded) Fields(f *wire.Fields) {
	var header protocol.RequestHeader
	var body []byte
	version := uint8(forwardVersion)
	if !f.Reading() {
		header.Key, header.Version, body = r.Key(), r.GetVersion(), r.AppendTo(nil)
		if metadata.ServedWithSecurity(header.Key) {
			version = principalVersion
		}
		if r.id != 0 {
			version = identityVersion
		}
	}
	wire.Byte(f, &version)
	wire.Fixed16(f, &header.Key)
	wire.Fixed16(f, &header.Version)
	wire.Fixed32(f, &r.left)
	if version == principalVersion || version == identityVersion {
		f.Str(&r.by.Type)
		f.Str(&r.by.Name)
	} else if f.Reading() {
		r.by = acl.Anonymous
	}
	if version == identityVersion {
		wire.Fixed64(f, &r.id)
		wire.Fixed64(f, &r.after)
		f.Bool(&r.repeat)
	}
	f.Rest(&body)
	switch {
	case !f.Reading():
	case version < forwardVersion || version > identityVersion:
		f.Fail(fmt.Errorf("version %d of a forwarded request", version))
	case version == identityVersion && r.id == 0:
		f.Fail(errors.New("a forwarded request has the id 0"))
	case !metadata.Served(header.Key):
		f.Fail(fmt.Errorf("%w: key %d", metadata.ErrNotServed, header.Key))
	default:
		// Unlike kmsg, DecodeRequest does not trust the counts in a request, which decide about
		// memory and time.
		var err error
		if r.Request, err = protocol.DecodeRequest(header, body); err != nil {
			f.Fail(err)
		}
	}
}

// forwardedAnswer is the leader's answer.
type forwardedAnswer struct {
	status  uint8
	version uint64 // of the image that has the change
	body    []byte // the response, or an error code
}

// Fields implements wire.Message.
func (a *forwardedAnswer) Fields(f *wire.Fields) {
	f.Version(forwardVersion)
	wire.Byte(f, &a.status)
	wire.Fixed64(f, &a.version)
	f.Rest(&a.body)
}

const (
	statusOK        = 0
	statusNotLeader = 1 // certainly without effect
	statusUnknown   = 2 // the request may still take effect
	statusRefused   = 3 // the whole request is refused; the body is a Kafka error code (2 bytes)
)

// errForwarded means that a forwarded request got no answer. It may have taken effect.
var errForwarded = errors.New("forwarded request unanswered")

// forward sends a request to the leader. It gives up when the leader changes, because a leader that
// hangs may never answer.
func (c *Controller) forward(ctx context.Context, leader raft.NodeID, changed <-chan struct{}, req inquiry) (answer, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-changed:
			cancel()
		case <-ctx.Done():
		}
	}()
	left := defaultTimeout
	if deadline, ok := ctx.Deadline(); ok {
		left = max(time.Until(deadline), 0)
	}
	a, err := peer.Call(ctx, c.Peers, leader, forwardService, forwarded{uint32(left.Milliseconds()), req})
	if err != nil {
		return answer{}, fmt.Errorf("%w: %w", errForwarded, err)
	}
	return a.decode(req.Request)
}

// decode returns the answer to req. It trusts the counts in the response, because the leader is a
// broker of the cluster.
func (a *forwardedAnswer) decode(req kmsg.Request) (answer, error) {
	switch {
	case a.status == statusOK:
		response := req.ResponseKind()
		if err := response.ReadFrom(a.body); err != nil {
			return answer{}, fmt.Errorf("%w: %s: %w", errForwarded, kmsg.NameForKey(req.Key()), err)
		}
		return answer{response: response, version: a.version}, nil
	case a.status == statusNotLeader:
		return answer{}, fmt.Errorf("forwarded request: %w", raft.ErrNotLeader)
	case a.status == statusRefused && len(a.body) == 2:
		return answer{}, &refused{kerr.ErrorForCode(int16(binary.BigEndian.Uint16(a.body)))}
	}
	return answer{}, fmt.Errorf("%w: the leader lost its leadership meanwhile", errForwarded)
}

// serve answers a request that another node forwarded. It never forwards the request again. If this node
// does not lead, the sender has to look for the leader.
func (c *Controller) serve(ctx context.Context, _ raft.NodeID, r forwarded) (forwardedAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, min(time.Duration(r.left)*time.Millisecond, c.Timeout))
	defer cancel()
	l, _ := c.Machine.WatchLeadership()
	if l.Leader != c.Broker.ID || !l.Ready {
		return forwardedAnswer{status: statusNotLeader}, nil
	}
	a, err := c.answer(ctx, l.Epoch, r.inquiry)
	var u *unknownOutcome
	var known *kerr.Error
	switch {
	case errors.As(err, &u):
		c.Machine.Forget(u.nonce)
		return forwardedAnswer{status: statusUnknown}, nil
	case errors.As(err, &known):
		return forwardedAnswer{status: statusRefused, body: binary.BigEndian.AppendUint16(nil, uint16(known.Code))}, nil
	case err != nil:
		return forwardedAnswer{status: statusNotLeader}, nil
	}
	body, err := response.Append(nil, a.response)
	return forwardedAnswer{statusOK, a.version, body}, err
}
