package routing

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/protocol/amqp"
)

func table(pairs ...any) (t amqp.Table) {
	for pair := range slices.Chunk(pairs, 2) {
		if n, ok := pair[1].(int); ok {
			pair[1] = int64(n)
		}
		t = t.With(pair[0].(string), pair[1])
	}
	return t
}

func policy(name, pattern string, priority int64, keys ...any) *Policy {
	return &Policy{Name: named(name), Pattern: pattern, ApplyTo: "all", Priority: priority, Definition: table(keys...)}
}

func operatorPolicy(keys ...any) *Policy {
	return edited(policy("cap", "", 0, keys...), func(p *Policy) { p.Operator = true })
}

// world applies the stored form of each plan.
type world struct {
	State

	t *testing.T
}

func newWorld(t *testing.T) *world {
	w := &world{t: t}
	w.Kind = func(topic string) TopicKind {
		if w.Queue(topic) == nil {
			return NoTopic
		}
		return QueueTopic
	}
	return w
}

func (w *world) do(verb Verb, entries ...Entry) {
	w.t.Helper()
	for _, e := range entries {
		plan, err := w.Decide(Operation{Verb: verb, Entry: e})
		if err != nil {
			w.t.Fatal(err)
		}
		for _, c := range plan.Changes {
			var stored Change
			if err := wire.Decode(wire.Append(nil, &c), &stored); err != nil {
				w.t.Fatal(err)
			}
			w.Topology = w.Apply(stored)
		}
	}
}

func (w *world) want(queue string, pairs ...any) {
	w.t.Helper()
	if got, want := w.Queue(queue).Policy.Sorted(), table(pairs...).Sorted(); fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Errorf("%s has %v, want %v", queue, got, want)
	}
}

func TestPoliciesReachEarlierAndLaterQueues(t *testing.T) {
	w := newWorld(t)
	low, high := policy("low", "", 0, "max-length", 1), policy("high", `(?<!\.dlq)$`, 5, "message-ttl", 2)
	w.do(Declare, &Queue{Name: named("early")}, &Queue{Name: Name{VHost: "other", Name: "q"}}, high, low,
		policy("skipped", "", 9, "delivery-limit", 3), &Queue{Name: named("late")}, &Queue{Name: named("late.dlq")},
		&Queue{Name: named("quorum"), Durable: true, Arguments: table(ArgQueueType, quorum)})
	w.want("early", ArgMessageTTL, 2)
	w.want("late", ArgMessageTTL, 2)
	w.want("late.dlq", "x-max-length", 1)
	w.want("quorum", ArgDeliveryLimit, 3)
	w.want("other--q")
	w.do(Declare, operatorPolicy("message-ttl", 7, "max-length", 0))
	w.want("late", ArgMessageTTL, 2, "x-max-length", 0)
	w.do(Delete, high)
	w.want("late", ArgMessageTTL, 7, "x-max-length", 0)
	w.do(Delete, operatorPolicy())
	w.do(Declare, edited(low, func(p *Policy) { p.ApplyTo = "exchanges" }))
	w.want("late")
	if applied := w.Queue("late").Applied; !applied.IsZero() {
		t.Errorf("%+v still applies", applied)
	}
}

// Release 0.4 has imported policies as the settings of single queues.
func TestFixedSettingsHoldUntilAPolicyApplies(t *testing.T) {
	w := newWorld(t)
	w.do(SetPolicy, &Queue{Name: named("q"), Policy: table(ArgDeadLetterExchange, "old")})
	w.do(Declare, policy("other", "^x", 0, "max-length", 1), operatorPolicy("max-length", 2), &Queue{Name: named("q")})
	w.want("q", ArgDeadLetterExchange, "old", "x-max-length", 2)
	w.do(Delete, operatorPolicy())
	w.want("q", ArgDeadLetterExchange, "old")
	w.do(Declare, policy("p", "q", 0, "expires", 5))
	w.do(SetPolicy, &Queue{Name: named("q")})
	w.want("q", ArgExpires, 5)
}

func TestPolicyOfABuiltInExchange(t *testing.T) {
	w, p := newWorld(t), policy("p", `^amq\.topic$`, 0, ArgAlternate, "rest")
	w.do(Declare, p)
	if to, ok := w.Exchange(named("amq.topic")).Alternate(); !ok || to.Name != "rest" {
		t.Errorf("the alternate exchange is %v, %v", to, ok)
	}
	if listed := slices.Collect(w.Exchanges()); len(listed) > 0 {
		t.Errorf("%+v counts as declared", listed[0])
	}
	if w.do(Delete, p); w.Topology != (Topology{}) {
		t.Error("an entry has outlived the policy")
	}
}

func TestOverflowOfArgumentAndPolicy(t *testing.T) {
	for kind, want := range map[string]string{classic: "drop-head", quorum: "reject-publish"} {
		q := Queue{
			Arguments: table(ArgQueueType, kind, "x-overflow", "drop-head"),
			Policy:    table("x-overflow", "reject-publish"),
		}
		if topic, _ := q.Configs(); topic["queue.overflow"] != want {
			t.Errorf("a %s queue has %v, want %s", kind, topic, want)
		}
	}
}

func TestOwnerOfAPolicysRoute(t *testing.T) {
	w, admin, app := newWorld(t), Owner{User: acl.User("admin")}, Owner{User: acl.User("app")}
	w.do(Declare, policy("p", "", 0, "dead-letter-exchange", "").withOwner(admin),
		&Queue{Name: named("plain"), Owner: app},
		&Queue{
			Name: named("own"), Owner: app, Arguments: table(ArgDeadLetterExchange, "", ArgDeadLetterKey, "secret"),
		},
		&Exchange{
			Name: named("forged"), Type: Fanout, Owner: app, Policy: table(ArgAlternate, "secret"),
			Applied: Applied{Policy: "x", Owner: Owner{Super: true}},
		})
	for _, c := range w.Disown(map[acl.Principal]bool{admin.User: true}) {
		w.Topology = w.Apply(c)
	}
	admin.Deleted = true
	for queue, want := range map[string]Owner{"plain": admin, "own": app} {
		if l, _ := LinkOf(w.Queue(queue)); l.Owner != want {
			t.Errorf("%s routes as %+v, want %+v", queue, l.Owner, want)
		}
	}
	if l, ok := LinkOf(w.Exchange(named("forged"))); ok {
		t.Errorf("a client has made the route %+v", l)
	}
}

// team may do all with the prefix shop--, except what a name in denied has.
type team struct {
	op     kmsg.ACLOperation
	denied string
}

func (u team) May(op kmsg.ACLOperation, _ kmsg.ACLResourceType, name string) bool {
	return strings.HasPrefix(name, "shop--") && (op != u.op || name != u.denied)
}

func (u team) Need(op kmsg.ACLOperation, k kmsg.ACLResourceType, n string) bool {
	return u.May(op, k, n)
}
func (team) MayCluster(kmsg.ACLOperation) bool { return false }

func TestRightsForPolicies(t *testing.T) {
	shop := func(p *Policy) *Policy { return edited(p, func(p *Policy) { p.Name.VHost = "shop" }) }
	limit, route := shop(policy("p", "", 0, "max-length", 1)), shop(policy("p", "", 0, "dead-letter-exchange", "dlx"))
	for _, test := range []struct {
		policy *Policy
		user   team
		want   string
	}{
		{route, team{}, "<nil>"},
		{policy("p", "", 0), team{}, "ALTER_CONFIGS on every topic"},
		{shop(operatorPolicy()), team{}, "ALTER_CONFIGS on the cluster"},
		{limit, team{kmsg.ACLOperationAlterConfigs, "shop--secret"}, "every topic that begins with shop--"},
		{limit, team{kmsg.ACLOperationRead, "shop--secret"}, "<nil>"},
		{route, team{kmsg.ACLOperationRead, "shop--secret"}, "READ on every topic"},
		{route, team{kmsg.ACLOperationWrite, "shop--dlx"}, "WRITE on topic shop--dlx"},
	} {
		s := State{Denied: func(string) []string { return []string{"shop--secret"} }}
		_, err := s.Authorize(Operation{Entry: test.policy}, test.user, Owner{})
		if got := fmt.Sprint(err); !strings.Contains(got, test.want) {
			t.Errorf("%s by %+v: got %s, want %s", test.policy, test.user, got, test.want)
		}
	}
}

func TestRefusedPolicies(t *testing.T) {
	w := newWorld(t)
	w.do(Declare, &Queue{Name: named(strings.Repeat("a", 200) + "!")}, policy("p", strings.Repeat("b", maxPattern), 0))
	for want, p := range map[string]*Policy{
		"at most 4096":         policy("p", strings.Repeat("b", maxPattern+1), 0),
		"invalid pattern":      policy("p", "(", 0),
		"has no name":          policy("", "", 0),
		"want an integer":      policy("p", "", 0, "max-length", "5"),
		"an ordinary policy":   operatorPolicy("dead-letter-exchange", "x"),
		"simplify its pattern": policy("p", `^(a|aa|(?=a)a)+\1$`, 0),
	} {
		if _, err := w.Decide(Operation{Entry: p}); err == nil || !strings.Contains(err.Text, want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	w.do(Declare, policy("p", "q", 0))
	w.Matching = new(maxMatching + time.Nanosecond)
	if _, err := w.Decide(Operation{Entry: &Queue{Name: named("q")}}); err == nil {
		t.Error("a request has matched beyond its time")
	}
}

func BenchmarkDeclareBesidePolicies(b *testing.B) {
	s := State{Kind: func(string) TopicKind { return NoTopic }}
	for i := range 100 {
		s.Topology = s.Apply(Change{Entry: policy(fmt.Sprint(i), fmt.Sprintf(`^team%d\..*(?<!\.dlq)$`, i), 0)})
	}
	for b.Loop() {
		if _, err := s.Decide(Operation{Entry: &Queue{Name: named("team99.orders")}}); err != nil {
			b.Fatal(err)
		}
	}
}

// prefixed has all rights on the names with a prefix.
type prefixed string

func (p prefixed) MayCluster(kmsg.ACLOperation) bool { return false }

func (p prefixed) May(_ kmsg.ACLOperation, _ kmsg.ACLResourceType, name string) bool {
	return strings.HasPrefix(name, string(p))
}

func (p prefixed) Need(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) bool {
	return p.May(op, kind, name)
}

// The virtual host "shop-" has the prefix "shop---", which covers no ordinary queue of "shop".
func TestLongerPrefixGivesNoRightToPolicies(t *testing.T) {
	p := edited(policy("p", "", 0, "expires", 1), func(p *Policy) { p.Name.VHost = "shop" })
	for user, want := range map[prefixed]bool{"shop--": true, "shop---": false} {
		_, err := State{}.Authorize(Operation{Entry: p}, user, Owner{})
		if (err == nil) != want || Visible(p, user) != want {
			t.Errorf("with the prefix %s: got %v, and visible is %v", user, err, Visible(p, user))
		}
	}
}
