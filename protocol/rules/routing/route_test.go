package routing

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"balsa/protocol/acl"
)

// test/amqp compares the rules with RabbitMQ's. These tests have what transcripts cannot show.

func named(name string) Name { return Name{VHost: DefaultVHost, Name: name} }

func topologyOf(entries ...Entry) (t Topology) {
	for _, e := range entries {
		t = t.Apply(Change{Entry: e})
	}
	return t
}

func pick(r *rand.Rand, most int, separator string, parts ...string) string {
	chosen := make([]string, r.IntN(most+1))
	for i := range chosen {
		chosen[i] = parts[r.IntN(len(parts))]
	}
	return strings.Join(chosen, separator)
}

// matches is the definition of a topic pattern.
func matches(pattern, key []string) bool {
	switch {
	case len(pattern) == 0:
		return len(key) == 0
	case pattern[0] == "#":
		return matches(pattern[1:], key) || len(key) > 0 && matches(pattern, key[1:])
	}
	return len(key) > 0 && (pattern[0] == "*" || pattern[0] == key[0]) && matches(pattern[1:], key[1:])
}

func TestTopicPatterns(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	randomKey := func() string { return pick(r, 5, ".", "a", "ab", "", "*", "#") }
	var topology Topology
	for i := range 300 {
		b := &Binding{Source: named("amq.topic"), Destination: fmt.Sprint(i), Key: randomKey()}
		topology = topology.Apply(Change{Entry: b})
	}
	for range 500 {
		routingKey := randomKey()
		var want []string
		for b := range topology.Bindings() {
			if matches(words(b.Key), words(routingKey)) {
				want = append(want, b.Destination)
			}
		}
		slices.Sort(want)
		got, err := topology.Route(topology.Exchange(named("amq.topic")), &Message{}, []string{routingKey}, nil)
		if err != nil || !slices.Equal(got.Queues, want) {
			t.Fatalf("%q reaches %v, want %v: %v", routingKey, got.Queues, want, err)
		}
	}
}

func TestWorkIsBounded(t *testing.T) {
	topology := topologyOf(&Binding{Source: named("amq.topic"), Destination: "q", Key: strings.Repeat("#.", 120) + "b"})
	exchange, keys := topology.Exchange(named("amq.topic")), []string{strings.Repeat("a.", 120) + "b"}
	if got, err := topology.Route(exchange, &Message{}, keys, nil); err != nil || len(got.Queues) != 1 {
		t.Errorf("one key reaches %v: %v", got.Queues, err)
	}
	if _, err := topology.Route(exchange, &Message{}, slices.Repeat(keys, 500), nil); err == nil {
		t.Error("500 such keys were routed")
	}
}

func TestNamesHaveTheirOwnTopics(t *testing.T) {
	for name, want := range map[Name]string{
		{"/", "jobs.eu", false}:     "jobs.eu",
		{"shop", "jobs", false}:     "shop--jobs",
		{"shop", "ann@home", false}: "shop--ann_home---0774740e4702209a",
	} {
		if got := name.Topic(); got != want {
			t.Errorf("%v has the topic %s, want %s", name, got, want)
		}
	}
	r, legal, seen := rand.New(rand.NewPCG(3, 4)), regexp.MustCompile(`^[\w.-]{1,249}$`), map[string]Name{}
	parts := []string{"a", "-", "_", ".", "/", "\xff", strings.Repeat("b", 83)}
	for range 20_000 {
		first := Name{pick(r, 2, "", parts...), pick(r, 3, "", parts...), false}
		for _, name := range []Name{first, named(first.Topic())} {
			topic := name.Topic()
			if other, taken := seen[topic]; taken && other != name || !legal.MatchString(topic) {
				t.Fatalf("%#v has the topic %q, as %#v", name, topic, other)
			}
			seen[topic] = name
		}
	}
}

func TestBindingKeepsItsLastTwoOwners(t *testing.T) {
	s := State{Kind: func(string) TopicKind { return QueueTopic }}
	for _, step := range []struct{ user, owners string }{
		{"a", "a "}, {"a", "a "}, {"b", "b a"}, {"a", "b a"}, {"c", "c b"},
	} {
		b := &Binding{Source: named("amq.direct"), Destination: "q", Owner: Owner{User: acl.User(step.user)}}
		plan, _ := s.Decide(Operation{Entry: b})
		for _, c := range plan.Changes {
			s.Topology = s.Apply(c)
		}
		if b = at[*Binding](s.Topology, b.key()); b.Owner.User.Name+" "+b.Previous.User.Name != step.owners {
			t.Fatalf("after %s: %+v, want the owners %s", step.user, b, step.owners)
		}
	}
	b := s.Disown(map[acl.Principal]bool{acl.User("b"): true})[0].Entry.(*Binding)
	if b.Owner.Deleted || !b.Previous.Deleted {
		t.Errorf("after the deletion of b: %+v", b)
	}
}
