package bounds

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"balsa/internal/throttle"
	"balsa/protocol"
)

// Config connects a Guard to its node.
type Config struct {
	Percent int   // the setting limits-percent; 0: 100
	Memory  int64 // of the node, in bytes; 0: unknown
	// UserOf is acl.Set.UserOf with the present ACLs; nil: they are not enforced.
	UserOf func(r Resource, name string) string
	Now    func() time.Time
	Logger *slog.Logger
}

// Guard makes the ledgers of a node, and tells its log and `balsa doctor` about their refusals. A
// nil *Guard has the limits of the table, knows no users, and tells nobody. Safe for concurrent
// use.
type Guard struct {
	config Config

	mu      sync.Mutex // guards reached
	reached map[reachedKey]*reached
}

type reachedKey struct {
	kind Kind
	user string
}

// reached counts the refusals of one limit for one user.
type reached struct {
	protocol.ReachedLimit

	line throttle.LogLine
}

const (
	// remembered is how long Reached names a limit after its last refusal.
	remembered = 10 * time.Minute
	// maxReached bounds the pairs of limit and user that are remembered. Further users count as "".
	maxReached  = 256
	logInterval = time.Minute
)

// New returns a Guard.
func New(c Config) *Guard { return &Guard{config: c, reached: map[reachedKey]*reached{}} }

// Limit returns the limit of a kind for all users. It is 0 if a setting gives the limit.
func (g *Guard) Limit(k Kind) int64 {
	if g == nil {
		return table[k].All
	}
	return fitted(k, g.config.Memory) * int64(cmp.Or(g.config.Percent, 100)) / 100
}

// Ledger returns an empty ledger for a kind. If a setting gives the limit, call SetLimit.
func (g *Guard) Ledger(k Kind) *Ledger {
	return &Ledger{guard: g, kind: k, limit: g.Limit(k), held: map[string]int64{}}
}

// report notes a refusal, and returns it as an error. r may be nil.
func (g *Guard) report(r *Refusal) error {
	if r == nil {
		return nil
	}
	if g == nil {
		return r
	}
	if refused, due := g.note(r); due {
		g.config.Logger.Warn("a limit is reached",
			"limit", r.Kind.String(), "user", r.User, "refused", refused, "reason", r.Error())
	}
	return r
}

// note counts a refusal, and says whether it gets a line in the log.
func (g *Guard) note(r *Refusal) (refused int64, due bool) {
	now, key := g.config.Now(), reachedKey{r.Kind, r.User}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.reached[key] == nil {
		if g.forget(now); len(g.reached) >= maxReached {
			key.user = ""
		}
	}
	known := g.reached[key]
	if known == nil {
		known = &reached{ReachedLimit: protocol.ReachedLimit{Name: r.Kind.String(), User: key.user}}
		g.reached[key] = known
	}
	known.Refused, known.Last, known.Reason = known.Refused+1, now, r.Error()
	_, due = known.line.Due(now, logInterval)
	return known.Refused, due
}

func (g *Guard) forget(now time.Time) {
	maps.DeleteFunc(g.reached, func(_ reachedKey, r *reached) bool { return now.Sub(r.Last) >= remembered })
}

// Reached returns the limits that have refused something lately, ordered by name and user.
func (g *Guard) Reached() (all []protocol.ReachedLimit) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forget(g.config.Now())
	for _, r := range g.reached {
		all = append(all, r.ReachedLimit)
	}
	slices.SortFunc(all, func(a, b protocol.ReachedLimit) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.User, b.User))
	})
	return all
}
