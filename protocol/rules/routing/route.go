package routing

import (
	"slices"
	"strings"

	"balsa/internal/distinct"
	"balsa/protocol/amqp"
)

// maxSteps bounds the work of routing one message. A step is a binding, a field of a binding, or a
// word of a pattern.
const maxSteps = 1_000_000

// Route is the result of routing a message.
type Route struct {
	// Queues has the names of the queues and streams, each once. Those that the default exchange has
	// chosen need not exist.
	Queues []string
	// Delayed says that the message has passed an exchange of the type Delayed.
	Delayed bool
	// Dormant is a link that would have taken the message, if its owner had the rights; nil: none.
	Dormant *Link
}

// Copy is the fate of a published message in one queue or stream of its Route.
type Copy struct {
	Queue  Name
	Hidden bool  // the publisher may not describe the queue
	Err    error // nil: the queue has stored the message
}

// router routes one message.
type router struct {
	Route

	topology Topology
	keys     []string       // nil: any
	headers  map[string]any // made at the first headers exchange
	message  *Message       // nil: any
	allowed  func(Link) bool
	pending  []*Exchange
	visited  distinct.Set[string] // the exchanges after the first
	steps    int
}

// Route routes a message that enters an exchange with some routing keys. allowed says whether the
// owner of a link has its rights; it may be nil.
func (t Topology) Route(e *Exchange, m *Message, keys []string, allowed func(Link) bool) (Route, *amqp.Error) {
	r := router{topology: t, keys: keys, message: m, allowed: allowed}
	return r.route(e)
}

func (r *router) route(e *Exchange) (Route, *amqp.Error) {
	if e.Name.Name == "" {
		r.Queues = slices.Clone(r.keys)
	} else {
		r.visit(e)
	}
	for i := 0; i < len(r.pending) && r.step(); i++ {
		r.visit(r.pending[i])
	}
	if r.steps > maxSteps {
		return Route{}, failed("routing through %s takes more than %d steps: use fewer bindings with '#'",
			e.Name.AsExchange(), maxSteps)
	}
	slices.Sort(r.Queues)
	r.Queues = slices.Compact(r.Queues)
	return r.Route, nil
}

// step counts a step, and returns false if there were too many.
func (r *router) step() bool {
	r.steps++
	return r.steps <= maxSteps
}

func (r *router) visit(e *Exchange) {
	r.Delayed = r.Delayed || e.Type == Delayed
	kind, matched := e.routesAs(), false
	for _, prefix := range r.prefixes(e.Name.key(bindingKind), kind) {
		for b := range below[*Binding](r.topology, prefix) {
			if !r.step() {
				return
			}
			if kind != Headers || r.message == nil || r.matchesHeaders(b.Arguments) {
				matched = r.follow(b.link(), b.ToExchange) || matched
			}
		}
	}
	switch alternate, ok := e.Alternate(); {
	case matched && r.keys != nil || !ok:
	case alternate.Name != "":
		r.follow(Link{From: e.Name, To: alternate, Owner: linkOwner(e)}, true)
	default:
		for _, queue := range r.keys {
			r.follow(Link{From: e.Name, To: e.Name.Sibling(queue), Owner: linkOwner(e)}, false)
		}
	}
}

// follow passes the message along a link. It returns false if the link is dormant.
func (r *router) follow(l Link, toExchange bool) bool {
	if !r.step() {
		return false
	}
	if r.allowed != nil && !r.allowed(l) {
		r.Dormant = new(l)
		return false
	}
	if !toExchange {
		r.Queues = append(r.Queues, l.To.Name)
		return true
	}
	if r.visited == nil {
		r.visited = distinct.Set[string]{}
	}
	if next := r.topology.Exchange(l.To); next != nil && r.visited.Add(l.To.Name) {
		r.pending = append(r.pending, next)
	}
	return true
}

// prefixes returns the prefixes of the bindings whose keys match. root is that of the exchange.
func (r *router) prefixes(root key, kind string) (all []key) {
	if kind == Fanout || kind == Headers || r.keys == nil {
		return []key{root}
	}
	for _, routingKey := range r.keys {
		if !r.step() {
			return nil
		}
		if kind == Direct {
			all = append(all, slices.Clip(root).withWords(routingKey))
			continue
		}
		for _, p := range r.matchTopic(root, routingKey) {
			all = append(all, slices.Clip(p.prefix).end())
		}
	}
	return all
}

// pattern is the beginning of some binding keys, which matches the words so far.
type pattern struct {
	prefix key
	open   bool // it ends with '#', so it matches the next word too
}

// matchTopic returns the patterns that match a whole routing key. It follows all of them at once,
// so the time does not grow exponentially with the number of '#'.
func (r *router) matchTopic(root key, routingKey string) []pattern {
	var current, next []pattern
	seen := distinct.Set[string]{} // the patterns of next that end with '#'
	add := func(p pattern) {
		for r.step() && r.topology.hasBelow(p.prefix) && (!p.open || seen.Add(string(p.prefix))) {
			next = append(next, p)
			p = pattern{slices.Clip(p.prefix).with("#"), true} // '#' may stand for no word
		}
	}
	add(pattern{prefix: root})
	for _, word := range words(routingKey) {
		current, next = next, current[:0]
		clear(seen)
		for _, p := range current {
			if p.open {
				add(p)
			}
			add(pattern{prefix: slices.Clip(p.prefix).with("*")})
			if word != "*" && word != "#" {
				add(pattern{prefix: slices.Clip(p.prefix).with(word)})
			}
		}
	}
	return next
}

// matchesHeaders applies the arguments of a binding. A void argument asks only for the header.
func (r *router) matchesHeaders(arguments amqp.Table) bool {
	if r.headers == nil {
		r.headers = byName(r.message.Properties.Headers())
	}
	mode, _ := amqp.Lookup[string](arguments, ArgMatch)
	mode, withX := strings.CutSuffix(mode, "-with-x")
	needsOne := mode == "any"
	for _, f := range arguments {
		if !r.step() || f.Name == ArgMatch || !withX && strings.HasPrefix(f.Name, "x-") {
			continue
		}
		value, present := r.headers[f.Name]
		if matches := present && (f.Value == nil || amqp.Equal(value, f.Value)); matches == needsOne {
			return matches
		}
	}
	return !needsOne
}

func byName(t amqp.Table) map[string]any {
	values := make(map[string]any, len(t))
	for _, f := range t {
		values[f.Name] = f.Value
	}
	return values
}
