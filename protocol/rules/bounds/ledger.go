package bounds

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/kafkaerr"
)

// Ledger counts how much of a limit each user has. The user "" stands for everything that belongs
// to no user, and only the limit for all holds for it. Safe for concurrent use.
type Ledger struct {
	guard *Guard
	kind  Kind

	mu    sync.Mutex // guards the fields below
	limit int64
	held  map[string]int64 // by user, without zeros
	all   int64            // the sum of counted over held
}

// counted returns how much of a user's amount counts against other users. A user may be beyond its
// limit after an upgrade, a failover or a change of ACLs, and the user "" at any time. That must not
// take the room of the others.
func (l *Ledger) counted(n int64) int64 { return min(n, ForOne(l.limit)) }

// SetLimit changes the limit for all users. It is for kinds whose limit is a setting.
func (l *Ledger) SetLimit(limit int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if limit == l.limit {
		return
	}
	l.limit, l.all = limit, 0
	for _, n := range l.held {
		l.all += l.counted(n)
	}
}

// Limit returns the limit for all users.
func (l *Ledger) Limit() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.limit
}

// Held returns the amount of a user.
func (l *Ledger) Held(user string) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.held[user]
}

// Users returns the users that hold something, in order.
func (l *Ledger) Users() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.held))
}

// Add changes the amount of a user, whatever the limit. n may be negative.
func (l *Ledger) Add(user string, n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(user, n)
}

func (l *Ledger) add(user string, n int64) {
	before := l.held[user]
	l.all += l.counted(before+n) - l.counted(before)
	if l.held[user] = before + n; before+n == 0 {
		delete(l.held, user)
	}
}

// Fits says whether a user may have n more. It reports nothing.
func (l *Ledger) Fits(user string, n int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refusal(user, n) == nil
}

// NeverFits says whether n is too much for a user even if the ledger is empty. Waiting is then useless.
func (l *Ledger) NeverFits(user string, n int64) bool { return n > roomFor(user, l.Limit()) }

// roomFor returns how much of a free amount a user may take.
func roomFor(user string, free int64) int64 {
	if user == "" {
		return free
	}
	return ForOne(free)
}

// Check returns a *Refusal if a user may not have n more, and reports it to the Guard.
func (l *Ledger) Check(user string, n int64) error {
	l.mu.Lock()
	r := l.refusal(user, n)
	l.mu.Unlock()
	return l.guard.report(r)
}

// Take is Check, and Add if that succeeds.
func (l *Ledger) Take(user string, n int64) error {
	l.mu.Lock()
	r := l.refusal(user, n)
	if r == nil {
		l.add(user, n)
	}
	l.mu.Unlock()
	return l.guard.report(r)
}

// room returns how much a user may have in all. The caller holds l.mu.
func (l *Ledger) room(user string) int64 {
	return roomFor(user, max(l.limit-(l.all-l.counted(l.held[user])), 0))
}

func (l *Ledger) refusal(user string, n int64) *Refusal {
	room := l.room(user)
	if n <= 0 || l.held[user]+n <= room {
		return nil
	}
	return &Refusal{Kind: l.kind, User: user, limit: l.limit, room: room}
}

// Refusal is the error at a limit. It wraps POLICY_VIOLATION, which clients do not retry. Its text
// names no user, because the client may be another one.
type Refusal struct {
	Kind Kind
	User string

	limit, room int64
}

func (r *Refusal) Error() string {
	b, limit := r.Kind.Bound(), r.Kind.Amount(r.limit)
	if r.User != "" {
		holder := "user"
		if strings.HasPrefix(r.User, queuePrefix) {
			holder = "queue"
		}
		limit = fmt.Sprintf("%s, of which this %s may have %s", limit, holder, r.Kind.Amount(r.room))
	}
	return kafkaerr.AtLimit.Text(fmt.Sprintf("The limit on %s is reached: %s. %s. An administrator can raise %s.",
		r.Kind, limit, b.Remedy, cmp.Or(b.Setting, "limits-percent")))
}

// Unwrap returns Kafka's error with its reason.
func (*Refusal) Unwrap() error { return kafkaerr.AtLimit.Mark(kerr.PolicyViolation) }

// Account is the amount that one thing, such as a partition, has in a Ledger. It can pass from one
// user to another. Safe for concurrent use.
type Account struct {
	ledger *Ledger
	user   string // guarded by ledger.mu, as is held
	held   int64
}

// Open returns an empty Account of a user.
func (l *Ledger) Open(user string) *Account { return &Account{ledger: l, user: user} }

// Add changes the amount, whatever the limit. n may be negative.
func (a *Account) Add(n int64) {
	a.ledger.mu.Lock()
	defer a.ledger.mu.Unlock()
	a.held += n
	a.ledger.add(a.user, n)
}

// Set replaces the amount, whatever the limit.
func (a *Account) Set(n int64) {
	a.ledger.mu.Lock()
	defer a.ledger.mu.Unlock()
	a.ledger.add(a.user, n-a.held)
	a.held = n
}

// Assign gives the account and its amount to a user.
func (a *Account) Assign(user string) {
	a.ledger.mu.Lock()
	defer a.ledger.mu.Unlock()
	a.ledger.add(a.user, -a.held)
	a.user = user
	a.ledger.add(a.user, a.held)
}

// User returns the user of the account.
func (a *Account) User() string {
	a.ledger.mu.Lock()
	defer a.ledger.mu.Unlock()
	return a.user
}

// Close takes the amount out of the ledger. a may be nil.
func (a *Account) Close() {
	if a != nil {
		a.Set(0)
	}
}

// Check is Ledger.Check for the account's user.
func (a *Account) Check(n int64) error {
	a.ledger.mu.Lock()
	r := a.ledger.refusal(a.user, n)
	a.ledger.mu.Unlock()
	return a.ledger.guard.report(r)
}

// Take is Check, and Add if that succeeds.
func (a *Account) Take(n int64) error { return a.ledger.guard.report(a.take(n)) }

// TryAdd is Take, but reports no refusal.
func (a *Account) TryAdd(n int64) bool { return a.take(n) == nil }

func (a *Account) take(n int64) *Refusal {
	a.ledger.mu.Lock()
	defer a.ledger.mu.Unlock()
	r := a.ledger.refusal(a.user, n)
	if r == nil {
		a.held += n
		a.ledger.add(a.user, n)
	}
	return r
}
