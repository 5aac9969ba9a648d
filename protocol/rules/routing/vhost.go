package routing

import (
	"fmt"
	"slices"
	"strings"

	iradix "github.com/hashicorp/go-immutable-radix/v2"

	"balsa/protocol/amqp"
)

// A team gets its rights on the prefix of its virtual host, so no prefix may cover another host.
// Most hosts have their name as the prefix. The others get a hash in it (Name.Hashed), unless they
// have topics from a release without such prefixes.

// maxPlainVHost is the longest host whose prefix survives when a topic's name is shortened.
const maxPlainVHost = maxTopicName - len(vhostSeparator) - len(hashSeparator) - 2*hashBytes

// NeedsHash says whether a virtual host would share its prefix with another one, or lie within
// another's prefix. Names like /shop are common, so the prefix _shop-- belongs to them.
func NeedsHash(vhost string) bool {
	word := strings.TrimPrefix(vhost, "/")
	return vhost != DefaultVHost &&
		(!isPlain(word) || word[0] == '_' || strings.HasSuffix(word, "-") || len(vhost) > maxPlainVHost)
}

// Resolve returns a name in the form that its virtual host has in this cluster. Every name that
// comes from a client must pass it.
func (s State) Resolve(vhost, name string) Name {
	n := Name{VHost: vhost, Name: name}
	if !NeedsHash(vhost) {
		return n
	}
	if stored, ok := s.storedName(vhost, name); ok {
		return stored
	}
	n.Hashed = !s.PlainPrefixes && s.Kind(n.Topic()) == NoTopic // `balsa queue create` stores no entry
	return n
}

// Name is State.Resolve for a virtual host that has entries.
func (t Topology) Name(vhost, name string) Name {
	n, _ := t.storedName(vhost, name)
	return n
}

func (t Topology) storedName(vhost, name string) (_ Name, inUse bool) {
	h := at[host](t, newKey(hostKind, vhost))
	return Name{vhost, name, h.name.Hashed}, h.entries > 0
}

// ResolveEntry returns an entry with a resolved name.
func (s State) ResolveEntry(entry Entry) Entry {
	asked := nameOf(entry)
	return withName(entry, s.Resolve(asked.VHost, asked.Name))
}

func withName(entry Entry, n Name) Entry {
	if n == nameOf(entry) {
		return entry
	}
	switch e := entry.(type) {
	case *Exchange:
		return edited(e, func(e *Exchange) { e.Name = n })
	case *Queue:
		return edited(e, func(q *Queue) { q.Name = n })
	case *Binding:
		return edited(e, func(b *Binding) { b.Source = n })
	case *Consumer:
		return edited(e, func(c *Consumer) { c.Queue = n })
	case *Policy:
		return edited(e, func(p *Policy) { p.Name = n })
	case *QuorumDefault:
		return &QuorumDefault{n, e.Owner}
	}
	return entry
}

// nameOf returns the name by which an entry belongs to a virtual host.
func nameOf(entry Entry) Name {
	switch e := entry.(type) {
	case *Exchange:
		return e.Name
	case *Queue:
		return e.Name
	case *Binding:
		return e.Source
	case *Consumer:
		return e.Queue
	case *Policy:
		return e.Name
	case *QuorumDefault:
		return e.Name
	}
	return Name{}
}

// host is a virtual host with entries, other than DefaultVHost.
type host struct {
	name    Name // only with VHost and Hashed
	entries int
}

func countInHost(txn *iradix.Txn[any], e Entry, n int) {
	h := host{name: nameOf(e).Sibling("")}
	if h.name.VHost == DefaultVHost {
		return
	}
	k := newKey(hostKind, h.name.VHost)
	if before, ok := txn.Get(k); ok {
		h = before.(host)
	}
	if h.entries += n; h.entries == 0 {
		txn.Delete(k)
	} else {
		txn.Insert(k, h)
	}
}

// checkPrefix refuses a new name in DefaultVHost on which the team of another host would have rights.
// DefaultVHost has no prefix, so its names can begin with any.
func (s State) checkPrefix(n Name) *amqp.Error {
	if n.VHost != DefaultVHost || s.Granted == nil {
		return nil
	}
	word, _, derived := strings.Cut(n.Topic(), vhostSeparator)
	if !derived {
		return nil
	}
	for h := range below[host](s.Topology, key{hostKind}) {
		if prefix := h.name.TopicPrefix(); prefix == word+vhostSeparator && s.Granted(prefix) {
			return amqp.Errorf(amqp.AccessRefused, "'%s' in vhost '/' would get the prefix %s, "+
				"on which the users of vhost '%s' have rights: choose another name", n.Name, prefix, h.name.VHost)
		}
	}
	return nil
}

// checkNamesake refuses a new queue that would hide an existing one with its messages. That one has no
// declaration, so it has not kept its virtual host from getting a hash.
func (s State) checkNamesake(n Name) *amqp.Error {
	if old := (Name{VHost: n.VHost, Name: n.Name}).Topic(); n.Hashed && s.Kind(old) != NoTopic {
		return failed("%s exists as %s, outside the prefix of its vhost: empty and delete that first", n.AsQueue(), old)
	}
	return nil
}

// Overlaps describes each case in which the prefix of a virtual host covers names of another one.
func (t Topology) Overlaps() (found []string) {
	owners := map[string][]string{} // the hosts by their prefix
	for h := range below[host](t, key{hostKind}) {
		owners[h.name.TopicPrefix()] = append(owners[h.name.TopicPrefix()], h.name.VHost)
	}
	if len(owners) == 0 {
		return nil
	}
	// note names the other hosts with a prefix of the topic that is longer than skip.
	note := func(vhost, topic string, skip int, what func() string) {
		for end := skip + 1; end <= len(topic); end++ {
			if !strings.HasSuffix(topic[:end], vhostSeparator) {
				continue
			}
			for _, owner := range owners[topic[:end]] {
				if owner != vhost {
					found = append(found,
						fmt.Sprintf("rights on the prefix %s of vhost '%s' also reach %s", topic[:end], owner, what()))
				}
			}
		}
	}
	for h := range below[host](t, key{hostKind}) {
		note(h.name.VHost, h.name.TopicPrefix(), 0, func() string { return "vhost '" + h.name.VHost + "'" })
	}
	for q := range t.Queues() {
		note(q.Name.VHost, q.Name.Topic(), len(q.Name.TopicPrefix()), q.Name.AsQueue)
	}
	for e := range t.Exchanges() {
		note(e.Name.VHost, e.Name.Topic(), len(e.Name.TopicPrefix()), e.Name.AsExchange)
	}
	slices.Sort(found)
	return found
}
