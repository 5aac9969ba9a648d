package status

import (
	"fmt"
	"maps"
	"slices"

	"balsa/protocol"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
)

// maxRoutingProblems bounds each list in protocol.RoutingHealth.
const maxRoutingProblems = 20

// routingHealth returns nil if there is no problem. Brokers judge the topology, because a client
// cannot tell a missing exchange from one that it may not see.
func (n *Node) routingHealth() *protocol.RoutingHealth {
	h, image := &protocol.RoutingHealth{}, n.image()
	for _, c := range n.config.AMQP.Connections() {
		if c.Blocked {
			h.Blocked++
		}
	}
	dormant := func(routing.Link) string { return "" }
	if n.config.Owners != nil {
		dormant = n.config.Owners.Rule().Dormant
	}
	add := func(list *[]string, entry routing.Entry, l routing.Link, reason string) {
		if reason == "" {
			return
		}
		switch text := droppedAt(entry, l) + ": " + reason; {
		case slices.Contains(*list, text): // a binding with another key
		case len(*list) == maxRoutingProblems:
			h.More++
		default:
			*list = append(*list, text)
		}
	}
	for entry := range image.Routing.All() {
		if l, ok := routing.LinkOf(entry); ok {
			add(&h.Dormant, entry, l, dormant(l))
			add(&h.DeadEnds, entry, l, deadEnd(image, entry, l.To))
		}
	}
	h.Ignored, h.Harmless = ignoredArguments(image.Routing)
	h.Overlaps = image.Routing.Overlaps()
	if more := len(h.Overlaps) - maxRoutingProblems; more > 0 {
		h.Overlaps, h.More = h.Overlaps[:maxRoutingProblems], h.More+more
	}
	if h.Blocked+len(h.Dormant)+len(h.DeadEnds)+len(h.Overlaps)+len(h.Ignored)+len(h.Harmless) == 0 {
		return nil
	}
	return h
}

// ignoredArguments names each argument and key of a policy that has no effect here, once.
func ignoredArguments(t routing.Topology) (missed, harmless []string) {
	first, count := map[string]string{}, map[string]int{}
	for entry := range t.All() {
		ignored := routing.IgnoredIn(entry)
		for _, name := range ignored.Harmless {
			if !slices.Contains(harmless, name) {
				harmless = append(harmless, name)
			}
		}
		for _, name := range ignored.Missed {
			if count[name]++; count[name] > 1 || len(first) == maxRoutingProblems {
				continue
			}
			switch e := entry.(type) {
			case *routing.Queue:
				first[name] = e.Name.AsQueue()
			case *routing.Exchange:
				first[name] = e.Name.AsExchange()
			case *routing.Policy:
				first[name] = e.String()
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(first)) {
		text := name + " of " + first[name]
		if count[name] > 1 {
			text += fmt.Sprintf(" and of %d more", count[name]-1)
		}
		missed = append(missed, text)
	}
	return missed, harmless
}

// droppedAt names the messages that a broken link does not pass on.
func droppedAt(entry routing.Entry, l routing.Link) string {
	switch entry.(type) {
	case *routing.Queue:
		return "the dead letters of " + l.From.AsQueue() + " reach no queue"
	case *routing.Exchange:
		return "the unroutable messages of " + l.From.AsExchange() + " reach no queue"
	}
	return fmt.Sprintf("%s routes nothing to '%s'", l.From.AsExchange(), l.To.Name)
}

// deadEnd returns the reason why a dead-letter or alternate exchange can route no message, or "".
func deadEnd(image *metadata.Image, entry routing.Entry, to routing.Name) string {
	if _, isBinding := entry.(*routing.Binding); isBinding || to.Name == "" {
		return ""
	}
	q, _ := entry.(*routing.Queue)
	if exchange, _, ok := q.DeadLetterExchange(); ok && exchange.Name == "" {
		if image.Topic(to.Topic()) == nil {
			return fmt.Sprintf("queue '%s' does not exist", to.Name)
		}
		return ""
	}
	e := image.Routing.Exchange(to)
	if e == nil {
		return fmt.Sprintf("exchange '%s' does not exist", to.Name)
	}
	for range image.Routing.BindingsFrom(to) {
		return ""
	}
	if _, ok := e.Alternate(); ok {
		return "" // that link is judged by itself
	}
	return fmt.Sprintf("exchange '%s' has no binding", to.Name)
}

// isExclusive says whether a topic is an exclusive queue. It ends with its node, so its partition
// does not count for the cluster's health.
func isExclusive(image *metadata.Image, t *metadata.Topic) bool {
	return image.Routing.Queue(t.Name).IsExclusive()
}
