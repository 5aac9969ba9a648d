package server

import (
	"sync"

	"balsa/server/access"
)

// perCaller keeps one T for each recent caller of a front end. A T has Kafka clients, with their
// producer ids, members and quotas. Safe for concurrent use.
type perCaller[T any] struct {
	create func(access.Caller) T

	mu   sync.Mutex
	kept map[access.Caller]T // guarded by mu
}

// maxCallers is how many callers a perCaller remembers. To add another one, it forgets all of them.
const maxCallers = 1000

func newPerCaller[T any](create func(access.Caller) T) *perCaller[T] {
	return &perCaller[T]{create: create, kept: map[access.Caller]T{}}
}

func (p *perCaller[T]) of(caller access.Caller) T {
	p.mu.Lock()
	defer p.mu.Unlock()
	one, ok := p.kept[caller]
	if !ok {
		if len(p.kept) >= maxCallers {
			clear(p.kept)
		}
		one = p.create(caller)
		p.kept[caller] = one
	}
	return one
}

// anyHost returns the caller that acts for a client. Calls share requests only if they have the
// same caller. So clients on different hosts are one caller, unless ACLs tell hosts apart.
func anyHost(caller access.Caller, authorize bool) access.Caller {
	if !authorize {
		caller.Host = "/127.0.0.1"
	}
	return caller
}
