// Package controller runs the cluster's controller on one node. While this node leads the metadata
// group, it decides requests with package metadata. Otherwise it forwards them to the leader. It
// also keeps this node registered.
//
// If the leader goes away, a request is tried again. A request that changes topics, configs,
// quotas, users or ACLs takes effect at most once. As in Kafka, the leader may die after it has
// committed the first attempt, and then the second one sees that change and fails, for example with
// TOPIC_ALREADY_EXISTS. But if this node made the first attempt as leader, the client gets the answer
// to that one.
package controller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/acl"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

const (
	// defaultTimeout bounds one request. It leaves time for several leader elections.
	defaultTimeout = 15 * time.Second
	// retryInterval is the pause between two attempts, unless the leader changes before.
	retryInterval = 100 * time.Millisecond
	// conflictInterval is the pause before this broker registers again after another process has
	// taken its id.
	conflictInterval = 10 * time.Second
)

// Options are the settings of a Controller and its access to the rest of the broker. Only Confirm
// and Timeout are optional.
type Options struct {
	Broker  metadata.Broker   // this node's registration
	Machine *metadata.Machine // of the metadata group
	Decider *metadata.Decider // used by nobody else
	// Cluster returns the id of the cluster that this node's data belongs to, or "" if it has none
	// yet. A cluster with another id refuses to register this node.
	Cluster func() string
	// Propose replicates an entry of the metadata group. It returns when the entry is committed and
	// applied on this node. See FromGroup.
	Propose func(ctx context.Context, payload []byte) error
	// Confirm is ConfirmLeadership of the metadata group. Without it, a leader that is cut off may
	// answer a request that changes nothing in its old image.
	Confirm func(ctx context.Context, epoch log.Epoch) error
	Peers   *peer.Peers
	// ClockAgreed allows the removal of expired tokens. It may be nil.
	ClockAgreed timers.Agreement
	// Nonce returns random numbers. It must be safe for concurrent use.
	Nonce   func() uint64
	Logger  *slog.Logger
	Timeout time.Duration // of one request; 0: 15 s
}

// Controller is this node's part of the controller. All methods are safe for concurrent use.
type Controller struct {
	Options
	upgraded  chan struct{} // see Upgraded
	upgrading sync.Once     // closes upgraded
	deciding  chan struct{} // a semaphore: one decision at a time is made and replicated

	users throttle.Gates[acl.Principal] // see awaitOwn
}

// New returns a Controller that answers the other nodes. Run must be started, too: it registers this
// node and sets up a new cluster.
func New(o Options) *Controller {
	if o.Timeout == 0 {
		o.Timeout = defaultTimeout
	}
	c := &Controller{Options: o, deciding: make(chan struct{}, 1), upgraded: make(chan struct{})}
	peer.Handle(o.Peers, forwardService, c.serve)
	peer.Handle(o.Peers, featuresService, serveFeatures)
	peer.Handle(o.Peers, processService, c.serveProcess)
	return c
}

// FromGroup returns Options.Propose for a Raft group.
func FromGroup(g *raft.Group) func(ctx context.Context, payload []byte) error {
	return func(ctx context.Context, payload []byte) error {
		return g.Propose(batch.KindData, payload).Wait(ctx)
	}
}

// answer is a response and the version of the image that has the change.
type answer struct {
	response kmsg.Response
	version  uint64
	written  bool // the decision was replicated
}

// unknownOutcome is the error of a proposal that may still take effect.
type unknownOutcome struct {
	cause   error
	nonce   uint64
	outcome <-chan metadata.Outcome
	answer  answer // valid if the outcome is Applied
}

func (u *unknownOutcome) Error() string { return "outcome unknown: " + u.cause.Error() }
func (u *unknownOutcome) Unwrap() error { return u.cause }

// refused is the error of a request that the leader refuses as a whole. There is no point in trying
// again.
type refused struct{ cause error }

func (r *refused) Error() string { return r.cause.Error() }
func (r *refused) Unwrap() error { return r.cause }

// errNoLeader means that there is no leader at present, or that it is not ready.
var errNoLeader = errors.New("the metadata group has no leader")

// inquiry is a request with the principal that makes it.
type inquiry struct {
	kmsg.Request
	by acl.Principal
	identity
}

// Do answers a controller request (see metadata.Served), here or on the leader. It returns when this
// node's image has the change. The principal matters for delegation tokens, and principals are served
// round-robin. The node's own requests are acl.Anonymous.
//
// The error is ctx's or wraps a *kerr.Error: NotController if no leader got the request in time,
// RequestTimedOut if the outcome is unknown, or PolicyViolation if the whole request is refused
// (see metadata.Decider.Decide).
func (c *Controller) Do(ctx context.Context, by acl.Principal, req kmsg.Request) (kmsg.Response, error) {
	if !metadata.Served(req.Key()) {
		return nil, fmt.Errorf("%w: %s", metadata.ErrNotServed, kmsg.NameForKey(req.Key()))
	}
	within, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	var open proposals
	a, err := c.tryUntilAnswered(within, inquiry{req, by, c.identify(req)}, &open)
	if err == nil {
		if _, err = c.Machine.WaitVersion(within, a.version); err != nil {
			err = fmt.Errorf("%w: %w", kerr.RequestTimedOut, err)
		}
	}
	open.forget(c.Machine) // it also waits for the outcomes of the entries in the image
	// If an earlier attempt of this node took effect after all, the last one only saw its change.
	// Then the answer to the earlier one is right.
	if earlier, ok := open.applied(); ok {
		return earlier.response, nil
	}
	switch {
	case ctx.Err() != nil:
		return nil, fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), ctx.Err())
	case err != nil:
		return nil, fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), err)
	}
	return a.response, nil
}

// tryUntilAnswered asks the leader, whichever node that is, until there is an answer or ctx ends.
func (c *Controller) tryUntilAnswered(ctx context.Context, req inquiry, open *proposals) (answer, error) {
	code := kerr.NotController
	for {
		l, changed := c.Machine.WatchLeadership()
		a, err := c.attempt(ctx, l, changed, req)
		if err == nil {
			return a, nil
		}
		if r := (*refused)(nil); errors.As(err, &r) {
			return answer{}, err
		}
		if u := (*unknownOutcome)(nil); errors.As(err, &u) {
			*open = append(*open, u)
			code = kerr.RequestTimedOut
		}
		if errors.Is(err, errForwarded) {
			code = kerr.RequestTimedOut
		}
		req.repeat = code == kerr.RequestTimedOut
		if errors.Is(err, raft.ErrClosed) { // this node is shutting down
			return answer{}, fmt.Errorf("%w: %w", code, err)
		}
		if earlier, ok := open.applied(); ok {
			return earlier, nil
		}
		retry := time.NewTimer(retryInterval)
		select {
		case <-changed:
		case <-retry.C:
		case <-ctx.Done():
			retry.Stop()
			return answer{}, fmt.Errorf("%w: %w", code, err)
		}
		retry.Stop()
	}
}

// attempt asks the leader once.
func (c *Controller) attempt(ctx context.Context, l raft.Leadership, changed <-chan struct{}, req inquiry) (answer, error) {
	switch {
	case l.Leader == c.Broker.ID && l.Ready:
		return c.answer(ctx, l.Epoch, req)
	case l.Leader == raft.NoNode, l.Leader == c.Broker.ID:
		return answer{}, errNoLeader
	}
	return c.forward(ctx, l.Leader, changed, req)
}

// proposals are the proposals of one request whose outcome is unknown.
type proposals []*unknownOutcome

// applied returns the answer of a proposal that took effect, if there is one.
func (p *proposals) applied() (answer, bool) {
	for _, u := range *p {
		select {
		case o := <-u.outcome:
			if o.Applied {
				u.answer.version = o.Version
				return u.answer, true
			}
		default:
		}
	}
	return answer{}, false
}

func (p *proposals) forget(m *metadata.Machine) {
	for _, u := range *p {
		m.Forget(u.nonce)
	}
}
