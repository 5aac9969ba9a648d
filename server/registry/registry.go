// Package registry is the schema registry: Confluent's HTTP API over the state machine of package subjects.
//
// It is a client of one topic, and has no election and no storage. Each node keeps the whole state in memory.
// An answer by id comes from there. Any other answer first waits for the end of the log, so it has every
// change that any node has confirmed. See docs/internals/adr/0052-registry.md.
package registry

import (
	"context"
	"log/slog"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/throttle"
	"balsa/protocol/acl"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/registering"
	"balsa/server/access"
	"balsa/server/metadata"
	"balsa/server/registry/subjects"
)

// Config connects a Registry to its node.
type Config struct {
	// Listens says that this node has the registry's port. Otherwise it answers only calls within Kafka's
	// requests, and only if the cluster has schemas.
	Listens bool
	// Client sends requests to the whole cluster as registering.Principal.
	Client      kmsg.Requestor
	Image       func() *metadata.Image
	WaitVersion func(context.Context, uint64) (*metadata.Image, error)
	// Confirm returns when Image has all changes that were made before.
	Confirm func(context.Context) error
	Rights  func(access.Caller) *access.Rights
	Audit   *access.Audit // may be nil
	Bounds  *bounds.Guard
	Now     func() time.Time
	Random  func() uint64
	Logger  *slog.Logger
}

// Registry answers the calls of one node. Safe for concurrent use.
type Registry struct {
	config Config
	log    *replica
	routes []route

	answers [6]atomic.Int64 // by the first digit of their status

	use  sync.Once
	used chan struct{} // closed at the first call

	parsing     throttle.Gates[acl.Principal]
	registering throttle.Gates[turn]
}

// parsers is the number of a user's calls that parse or compare at the same time.
const parsers = 2

// turn admits one call that compares a new version.
type turn struct {
	user    acl.Principal
	subject string
}

// New returns a Registry. It reads nothing before Run.
func New(c Config) *Registry {
	r := &Registry{config: c, routes: routes(), used: make(chan struct{})}
	r.log = newReplica(&r.config)
	return r
}

// Run follows the log until ctx ends. A node without the port begins only at its first call.
func (r *Registry) Run(ctx context.Context) {
	if !r.config.Listens {
		select {
		case <-r.used:
		case <-ctx.Done():
		}
	}
	r.log.follow(ctx)
}

// Calls counts the calls so far by their result. Failed logins are not among them.
func (r *Registry) Calls() map[string]int64 {
	return map[string]int64{
		"ok": r.answers[2].Load(), "refused": r.answers[4].Load(), "unavailable": r.answers[5].Load(),
	}
}

// Answerer implements handler.Broker.Registry.
func (r *Registry) Answerer() func(context.Context, access.Caller, registering.Call) registering.Answer {
	if !r.config.Listens && !r.log.exists() {
		return nil
	}
	return func(ctx context.Context, caller access.Caller, c registering.Call) registering.Answer {
		r.use.Do(func() { close(r.used) })
		target, err := url.ParseRequestURI(c.Target)
		switch {
		case err != nil:
			return encode(nil, subjects.BadRequest.With("The path of the call is invalid."))
		case len(c.Body) > maxBodyBytes:
			return encode(nil, errLargeBody)
		}
		return r.answer(ctx, &call{caller: caller, method: c.Method, body: c.Body, modern: true}, target)
	}
}
