package ownership

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
)

// Groups are the groups that this node coordinates. *coordinator.Host implements it.
type Groups interface {
	// Holds says whether a group holds a topic. It fails if this node does not coordinate the group.
	Holds(group, topic string) (bool, *kerr.Error)
	// EachHold calls visit for every hold. shared is set for those of share groups.
	EachHold(visit func(group, topic string, shared bool))
}

// Config connects a Registry to the broker. All fields are required.
type Config struct {
	Image      func() *metadata.Image
	Authorizer func() *acl.Authorizer
	Configs    *metadata.Resolver
	Groups     Groups
	// Control answers a request to the controller, queued as a request of a user. It returns when
	// this node has the change.
	Control func(context.Context, acl.Principal, kmsg.Request) (kmsg.Response, error)
	Now     func() time.Time
	Logger  *slog.Logger
}

// Registry keeps the owners in the metadata up to date. Only brokers that enforce ACLs have one.
// Safe for concurrent use.
type Registry struct {
	config   Config
	workers  chan worker // that Run is to store
	latest   atomic.Pointer[Rule]
	withheld atomic.Int64

	mu      sync.Mutex
	waiting map[worker]struct{} // in workers, or being stored; guarded by mu
	unused  map[hold]uint64     // the version at which the last sweep found them unused; guarded by mu
}

// hold identifies the hold of a group on a topic.
type hold struct{ group, topic string }

const (
	// storeTimeout bounds a request to the controller. A client waits for most of them.
	storeTimeout = 4 * time.Second
)

// New returns a Registry. Start Run as well.
func New(c Config) *Registry {
	return &Registry{config: c, workers: make(chan worker, maxWaitingWorkers), waiting: map[worker]struct{}{}}
}

// Rule returns the rule for the current metadata.
func (g *Registry) Rule() *Rule { return g.RuleAt(g.config.Image()) }

// RuleAt returns the rule for a version of the metadata.
func (g *Registry) RuleAt(image *metadata.Image) *Rule {
	if latest := g.latest.Load(); latest != nil && latest.image == image {
		return latest
	}
	r := &Rule{image: image, by: *g.config.Authorizer(), configs: g.config.Configs}
	r.by.Bindings = image.ACLs
	// The slip of one node must not make groups dormant.
	r.by.AllowIfNone = r.by.AllowIfNone || g.config.Configs.ClusterAllowsEveryone(image)
	g.latest.Store(r)
	return r
}

// Caller returns the sender of a request as an owner. host is in Kafka's notation: /127.0.0.1.
func (g *Registry) Caller(user acl.Principal, host string) owner.Owner {
	return owner.Owner{User: user, Host: strings.TrimPrefix(host, "/"), Super: slices.Contains(g.config.Authorizer().SuperUsers, user)}
}

// Member is the user of a group's member. Equal users are equal values.
type Member struct {
	registry *Registry
	user     owner.Owner
}

// Member returns a caller as the user of a group's member.
func (g *Registry) Member(user owner.Owner) Member { return Member{g, user} }

// MayKeep says whether the user may make a queue keep its records now.
func (m Member) MayKeep(topic string) bool {
	return m.registry.Rule().accessLevel(m.user, topic) != noAccess
}

// store has the controller apply edits, by group.
func (g *Registry) store(ctx context.Context, by acl.Principal, edits map[string]*owner.Edit) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Version = 1 // the first with tagged fields
	for group, edit := range edits {
		resource := kmsg.NewIncrementalAlterConfigsRequestResource()
		resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeGroupConfig, group
		edit.Attach(&resource.UnknownTags)
		req.Resources = append(req.Resources, resource)
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	resp, err := g.config.Control(ctx, by, req)
	if err != nil {
		return fmt.Errorf("%w: store the owners of groups: %w", kerr.CoordinatorNotAvailable, err)
	}
	for _, r := range resp.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return fmt.Errorf("%w: store the owners of group %s: %s", kerr.InvalidRequest, r.ResourceName, *cmp.Or(r.ErrorMessage, new(err.Error())))
		}
	}
	return nil
}

// Run stores new workers and removes the owners of holds that are gone, until ctx ends.
func (g *Registry) Run(ctx context.Context) {
	sweeps := time.NewTicker(sweepInterval)
	defer sweeps.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case w := <-g.workers:
			err = g.storeWorker(ctx, w)
		case <-sweeps.C:
			err = g.sweep(ctx)
		}
		if err != nil && ctx.Err() == nil {
			g.config.Logger.Warn("cannot update the owners of groups, trying again later", "err", err)
		}
	}
}
