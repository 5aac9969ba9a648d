package routing

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"balsa/protocol/amqp"
)

func queueIn(vhost, name string) *Queue {
	return &Queue{Name: Name{VHost: vhost, Name: name}, Durable: true}
}

func TestPrefixCoversOnlyItsVHost(t *testing.T) {
	w := newWorld(t)
	r := rand.New(rand.NewPCG(1, 2))
	random := func() string {
		return pick(r, 4, "", "a", "-", "--", "_", "/", ".", "ж", "я", strings.Repeat("a", 113))
	}
	hosts := []string{"shop", "shop--eu", "shop-", "/shop", "_shop", "склад", "касса"}
	for range 300 {
		hosts = append(hosts, random())
	}
	hosts = append(hosts, strings.TrimSuffix(w.Resolve("склад", "").TopicPrefix(), "--"))
	hosts = slices.DeleteFunc(hosts, func(h string) bool { return h == DefaultVHost })
	topics := map[string]Name{}
	for _, vhost := range hosts {
		for range 10 {
			n := w.Resolve(vhost, random())
			if other, taken := topics[n.Topic()]; taken && other != n || !IsTopicName(n.Topic()) {
				t.Fatalf("%v has the topic %s, as has %v", n, n.Topic(), other)
			}
			topics[n.Topic()] = n
		}
	}
	for _, vhost := range hosts {
		prefix := w.Resolve(vhost, "").TopicPrefix()
		for topic, n := range topics {
			if strings.HasPrefix(topic, prefix) != (n.VHost == vhost) {
				t.Fatalf("vhost %q has the prefix %s, and %v the topic %s", vhost, prefix, n, topic)
			}
		}
	}
}

func TestStoredVHostKeepsItsPrefix(t *testing.T) {
	w := newWorld(t)
	w.PlainPrefixes = true
	w.do(Declare, queueIn("shop", "a"), queueIn("shop--eu", "a"), queueIn("склад", "a"), queueIn("касса", "a"),
		queueIn("/", "shop--x"))
	w.PlainPrefixes = false
	w.do(Declare, queueIn("склад", "b"), queueIn("товар", "b"), queueIn("/shop", "b"))
	var topics []string
	for q := range w.Queues() {
		if q.Name.Name == "b" {
			topics = append(topics, strings.Split(q.Name.Topic(), "---")[0])
		}
	}
	slices.Sort(topics)
	hashed := "_______." + hash([]byte("товар")) + "--b"
	if want := []string{"_____--b", hashed, "_shop--b"}; !slices.Equal(topics, want) {
		t.Errorf("topics %q, want %q", topics, want)
	}
	want := []string{
		"rights on the prefix _____-- of vhost 'касса' also reach vhost 'склад'",
		"rights on the prefix _____-- of vhost 'склад' also reach vhost 'касса'",
		"rights on the prefix shop-- of vhost 'shop' also reach queue 'shop--x' in vhost '/'",
		"rights on the prefix shop-- of vhost 'shop' also reach vhost 'shop--eu'",
	}
	if got := w.Overlaps(); !slices.Equal(got, want) {
		t.Errorf("overlaps:\n%s", strings.Join(got, "\n"))
	}
	w.do(Delete, queueIn("касса", "a"))
	if !w.Resolve("касса", "a").Hashed {
		t.Error("a virtual host without entries keeps a shared prefix")
	}
}

func TestQueueWithoutDeclarationKeepsItsTopic(t *testing.T) {
	stored := Name{VHost: "склад", Name: "jobs"}
	s := State{Kind: func(topic string) TopicKind {
		if topic == stored.Topic() {
			return QueueTopic
		}
		return NoTopic
	}}
	if got := s.Resolve("склад", "jobs"); got != stored {
		t.Errorf("the queue has the topic %s, want %s", got.Topic(), stored.Topic())
	}
	s.Topology = s.Apply(Change{Entry: &Exchange{Name: s.Resolve("склад", "x"), Type: Direct}})
	if _, err := s.Decide(Operation{Entry: queueIn("склад", "jobs")}); err == nil {
		t.Error("an empty queue hides the one with the messages")
	}
}

func TestDefaultVHostStaysOutOfATeamsPrefix(t *testing.T) {
	w := newWorld(t)
	w.Granted = func(prefix string) bool { return prefix == "shop--" }
	w.do(Declare, queueIn("shop", "a"), queueIn("bank", "a"), queueIn("/", "bank--x"))
	for _, e := range []Entry{queueIn("/", "shop--x"), &Exchange{Name: named("shop--x"), Type: Direct}} {
		if _, err := w.Decide(Operation{Entry: e}); err == nil || err.Code != amqp.AccessRefused {
			t.Errorf("declare %v: %v", e, err)
		}
	}
}
