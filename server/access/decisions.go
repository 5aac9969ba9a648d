package access

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/metadata"
)

// Cache remembers decisions, because clients send the same requests again and again. It forgets
// everything when the authorizer changes. The zero value is ready. Safe for concurrent use.
type Cache struct {
	current atomic.Pointer[callers]
}

const (
	maxCallers   = 1000   // with remembered decisions
	maxDecisions = 10_000 // that are remembered for one caller
)

// callers holds the remembered decisions of one authorizer, by caller.
type callers struct {
	by *acl.Authorizer

	mu    sync.RWMutex
	known map[origin]*decisions
}

// origin is the part of a caller that decisions depend on.
type origin struct {
	principal acl.Principal
	host      string
}

// decisions holds the remembered decisions about one caller.
type decisions struct {
	mu      sync.RWMutex
	allowed map[subject]bool
}

// subject is an operation on a resource. A decision allows or refuses it.
type subject struct {
	op   kmsg.ACLOperation
	kind kmsg.ACLResourceType
	name string
}

// Rights returns the rights of a caller. by must be a new pointer if its rules have changed, and
// otherwise the same pointer, because the cache forgets its decisions when the pointer changes. img
// has the topics of the cluster.
func (c *Cache) Rights(caller Caller, by *acl.Authorizer, img *metadata.Image) *Rights {
	current := c.current.Load()
	if current == nil || current.by != by {
		current = &callers{by: by, known: make(map[origin]*decisions)}
		c.current.Store(current)
	}
	host := strings.TrimPrefix(caller.Host, "/")
	return &Rights{caller: caller, host: host, by: by, known: current.decisions(origin{caller.Principal, host}), image: img}
}

// Key returns a value for comparisons. While the key of a caller stays the same, so do its rights,
// unless the topics of the cluster change. r may be nil.
func (r *Rights) Key() any {
	if r == nil {
		return nil
	}
	return r.known
}

func (c *callers) decisions(from origin) *decisions {
	c.mu.RLock()
	d := c.known[from]
	c.mu.RUnlock()
	if d != nil {
		return d
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if d = c.known[from]; d == nil {
		if len(c.known) >= maxCallers {
			clear(c.known)
		}
		d = &decisions{allowed: make(map[subject]bool)}
		c.known[from] = d
	}
	return d
}

// get returns a remembered decision, or decides now.
func (d *decisions) get(s subject, decide func() bool) bool {
	d.mu.RLock()
	allowed, ok := d.allowed[s]
	d.mu.RUnlock()
	if ok {
		return allowed
	}
	allowed = decide()
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.allowed) >= maxDecisions {
		clear(d.allowed)
	}
	// The name may be part of a request's buffer.
	s.name = strings.Clone(s.name)
	d.allowed[s] = allowed
	return allowed
}
