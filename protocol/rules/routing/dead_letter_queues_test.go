package routing

import (
	"slices"
	"strings"
	"testing"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
)

func TestDeadLetterQueues(t *testing.T) {
	queue := func(name, exchange string, more ...amqp.Field) *Queue {
		return &Queue{Name: named(name), Arguments: amqp.Table(more).With(ArgDeadLetterExchange, exchange)}
	}
	bind := func(exchange, queue, key string) *Binding {
		return &Binding{Source: named(exchange), Destination: queue, Key: key}
	}
	key := func(k string) amqp.Field { return amqp.Field{Name: ArgDeadLetterKey, Value: k} }
	ttl := amqp.Field{Name: ArgMessageTTL, Value: int64(1000)}
	role := func(topic string) string {
		return map[string]string{"work": queueing.RoleWork, "kept": queueing.RoleDeadLetters}[topic]
	}
	common := []Entry{&Exchange{Name: named("dlx"), Type: Direct}, bind("dlx", "a", "a"), bind("dlx", "b", "b")}
	for name, c := range map[string]struct {
		entries []Entry
		want    string
	}{
		"a fixed key":               {[]Entry{queue("q", "dlx", key("a"))}, "a"},
		"the default exchange":      {[]Entry{queue("q", "", key("c"))}, "c"},
		"the key of a binding":      {[]Entry{queue("q", "dlx"), bind("amq.direct", "q", "b")}, "b"},
		"any key":                   {[]Entry{queue("q", "dlx"), bind("amq.topic", "q", "#")}, "a b"},
		"a missing exchange":        {[]Entry{queue("q", "none")}, ""},
		"expired jobs of a worker":  {[]Entry{queue("q", "dlx", key("a"), ttl), &Consumer{Queue: named("q")}}, "a"},
		"expired jobs":              {[]Entry{queue("q", "", key("old"), ttl)}, "old"},
		"a name tells nothing":      {[]Entry{queue("q", "", key("errors")), &Consumer{Queue: named("errors")}}, ""},
		"marked for work":           {[]Entry{queue("q", "", key("work"), ttl)}, ""},
		"marked for dead letters":   {[]Entry{queue("q", "", key("kept")), &Consumer{Queue: named("kept")}}, "kept"},
		"retries by hand":           {[]Entry{queue("q", "", key("parked")), queue("parked", "", key("q"))}, "parked"},
		"a policy for all queues":   {[]Entry{queue("q", "dlx", key("a")), queue("a", "dlx", key("a"))}, "a"},
		"a retry queue":             {[]Entry{queue("q", "dlx", key("a")), queue("a", "", key("q"), ttl)}, ""},
		"a delay for a bound queue": {[]Entry{queue("q", "dlx", key("a")), bind("amq.direct", "a", "k")}, ""},
		"a delay for a consumer":    {[]Entry{queue("q", "", key("c"), ttl), &Consumer{Queue: named("c")}}, ""},
	} {
		topology := topologyOf(slices.Concat(common, c.entries)...)
		if got := strings.Join(topology.DeadLetterQueues(topology.Queue("q"), role), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
