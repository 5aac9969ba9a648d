//go:build e2e

package teams

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/test/harness/amqpclient"
)

// amqpPair is a pair whose teams each have a fanout exchange "events" with a queue "inbox".
type amqpPair struct {
	*pair
	connA, connB *amqpclient.Conn
}

func newAMQPPair(t *testing.T, n *node, number int, r rights) amqpPair {
	p := amqpPair{pair: newPair(t, n, number, r, rand.New(rand.NewPCG(*seed, uint64(number))))}
	p.phase = early
	p.connA, p.connB = p.connect(p.a, "/"), p.connect(p.b, "/")
	for team, c := range map[string]*amqpclient.Conn{p.a: p.connA, p.b: p.connB} {
		c.Do(fanout(team+"events"), declare(team+"inbox"), bind(team+"events", team+"inbox"))
	}
	return p
}

func (p amqpPair) connect(user, vhost string) *amqpclient.Conn {
	o := amqpclient.Options{Address: p.node.amqp, User: user, Password: password, VHost: vhost}
	return amqpclient.Connect(p.t, o)
}

// arguments makes a table of names and values.
func arguments(pairs ...string) (t amqp.Table) {
	for pair := range slices.Chunk(pairs, 2) {
		t = t.With(pair[0], pair[1])
	}
	return t
}

func fanout(name string, args ...string) *amqp.ExchangeDeclare {
	return &amqp.ExchangeDeclare{Exchange: name, Type: routing.Fanout, Arguments: arguments(args...)}
}

func declare(name string, args ...string) *amqp.QueueDeclare {
	return &amqp.QueueDeclare{Queue: name, Arguments: arguments(args...)}
}

func bind(exchange, queue string) *amqp.QueueBind { return amqpclient.Bind(exchange, queue, "") }

func named(name string) routing.Name { return routing.Name{VHost: routing.DefaultVHost, Name: name} }

func (p amqpPair) wantBodies(c *amqpclient.Conn, queue string, want ...string) {
	p.t.Helper()
	if got := c.Drain(queue); !slices.Equal(got, want) {
		p.errorf("%s has %q, want %q", queue, got, want)
	}
}

// judge checks the outcome of an attempt of team A.
func (p amqpPair) judge(attempt any, allowed bool, err error) {
	p.t.Helper()
	if allowed && err != nil || !allowed && amqpclient.Code(err) != amqp.AccessRefused {
		p.errorf("%T %+v is allowed: %v, but got %v", attempt, attempt, allowed, err)
	}
}

func TestAMQP(t *testing.T) {
	n := startNode(t)
	var pairs errgroup.Group
	for i, r := range subsets() {
		// No method needs one of these rights together with another.
		if len(r) > 1 && (testing.Short() || r.has(alter, describe, describeConfigs, remove)) {
			continue
		}
		pairs.Go(func() error {
			t.Run(r.String(), func(t *testing.T) {
				p := newAMQPPair(t, n, i, r)
				for _, p.phase = range []string{early, late} {
					p.tryPublishes()
					p.tryMethods()
					p.tryVirtualHosts()
					p.tryKafkaPort()
					p.revoke()
				}
			})
			return nil
		})
	}
	must(t, pairs.Wait())
}

func (p amqpPair) sees() bool { return p.rights.has(describe, read, write, remove, alter) }

func (p amqpPair) tryPublishes() {
	var want []string
	for _, m := range []amqpclient.Message{
		{Body: "to the exchange", Exchange: p.b + "events"},
		{Body: "to the queue", Key: p.b + "inbox"},
		{Body: "by CC", Key: p.a + "inbox", Headers: amqp.Table{}.With("CC", []any{p.b + "inbox"})},
		{Body: "by BCC", Key: p.a + "inbox", Headers: amqp.Table{}.With("BCC", []any{p.b + "inbox"})},
	} {
		if p.judge(m, p.rights.has(write), p.connA.Publish(m)); p.rights.has(write) {
			want = append(want, m.Body)
		}
	}
	p.connA.Do(fanout(p.a+"open", routing.ArgAlternate, ""))
	if p.connA.Publish(amqpclient.Message{Exchange: p.a + "open", Key: p.b + "inbox", Body: "alternate"}) == nil &&
		p.rights.has(write) {
		want = append(want, "alternate")
	}
	p.wantBodies(p.connB, p.b+"inbox", want...)
}

func (p amqpPair) tryMethods() {
	theirs, ours, may := p.b+p.phase, p.a+p.phase, p.rights.has // each names a queue and an exchange
	p.connB.Do(fanout(theirs), declare(theirs), bind(theirs, theirs))
	p.connA.Do(fanout(ours), declare(ours))
	works := may(read) && p.allGroups
	for _, c := range []struct {
		allowed bool
		method  amqp.Method
	}{
		{p.sees(), &amqp.QueueDeclare{Queue: theirs, Passive: true}},
		{p.sees(), &amqp.ExchangeDeclare{Exchange: theirs, Passive: true}},
		{p.sees(), declare(theirs)},
		{p.sees(), bind(theirs, theirs)},
		{p.sees() || may(create), fanout(theirs)},
		{may(create), fanout(theirs + "-new")},
		{may(create) && works, declare(theirs + "-new")},
		{works, &amqp.BasicGet{Queue: theirs}},
		{works, &amqp.QueuePurge{Queue: theirs}},
		{works, &amqp.BasicConsume{Queue: theirs, Exclusive: true}},
		{may(read), bind(theirs, ours)},
		{may(write), bind(ours, theirs)},
		{may(write), bind(ours, p.b+stream)},
		{may(read), &amqp.ExchangeBind{Bind: bind(theirs, ours).Bind}},
		{may(write), &amqp.ExchangeBind{Bind: bind(ours, theirs).Bind}},
		{may(write), fanout(ours+"-1", routing.ArgAlternate, theirs)},
		{may(write), declare(ours+"-1", routing.ArgDeadLetterExchange, theirs)},
		{may(write), declare(ours+"-2", routing.ArgDeadLetterExchange, "", routing.ArgDeadLetterKey, theirs)},
		{false, bind("amq.topic", ours)},
		{may(read) && may(write), &amqp.ExchangeUnbind{Bind: bind(theirs, theirs).Bind}},
		{may(read) && may(write), &amqp.QueueUnbind{Exchange: theirs, Queue: theirs}},
		{may(remove), &amqp.ExchangeDelete{Exchange: theirs}},
		{may(remove), &amqp.QueueDelete{Queue: theirs}},
	} {
		_, err := p.connA.Call(c.method)
		p.judge(c.method, c.allowed, err)
	}
	if !may(remove) && !(may(read) && may(write)) {
		must(p.t, p.connB.Publish(amqpclient.Message{Exchange: theirs, Body: secret}))
		p.wantBodies(p.connB, theirs, secret)
	}
	if !may(read) {
		p.wantBodies(p.connA, ours)
	}
}

// tryVirtualHosts checks that the ACLs of a virtual host decide, whatever the names in it are.
func (p amqpPair) tryVirtualHosts() {
	home := p.connect(p.b, p.b+"host")
	home.Do(declare(p.a+"inbox"), bind("amq.fanout", p.a+"inbox"))
	m := amqpclient.Message{Exchange: "amq.fanout", Body: fromA}
	guest := p.connect(p.a, p.b+"host")
	p.judge(m, p.rights.has(write), guest.Publish(m))
	purge := &amqp.QueuePurge{Queue: p.a + "inbox"}
	_, err := guest.Call(purge)
	p.judge(purge, p.rights.has(read) && p.allGroups, err)

	own := p.connect(p.a, p.a+"host")
	own.Do(declare(p.b + "inbox"))
	must(p.t, own.Publish(amqpclient.Message{Key: p.b + "inbox", Body: fromA}))
	p.wantBodies(p.connB, p.b+"inbox")
}

// operate runs an operation at the port for Kafka clients.
func (p amqpPair) operate(send routing.Send, op routing.Operation) error {
	results, err := routing.Do(p.ctx, send, op)
	if must(p.t, err); results[0] != nil {
		return results[0]
	}
	return nil
}

func (p amqpPair) tryKafkaPort() {
	send, may := dial(p.t, p.node.kafka, login(p.a)).SeedBrokers()[0].Request, p.rights.has
	theirs, ours := named(p.b+"kafka-"+p.phase), named(p.a+"events")
	p.connB.Do(fanout(theirs.Name), declare(theirs.Name))
	super, holder := routing.Owner{Super: true}, routing.Holder{Number: 1}
	policy := &routing.Exchange{Name: theirs, Type: routing.Fanout, Policy: arguments(routing.ArgAlternate, ours.Name)}
	for _, c := range []struct {
		allowed bool
		verb    routing.Verb
		entry   routing.Entry
	}{
		{may(read), routing.Declare, &routing.Binding{Source: theirs, Destination: p.a + "inbox", Owner: super}},
		{may(write), routing.Declare, &routing.Binding{Source: ours, Destination: theirs.Name, Owner: super}},
		{may(create) && may(alterConfigs) && may(read), routing.SetPolicy, policy},
		{may(create) && may(alterConfigs) && may(read) && p.allGroups, routing.SetPolicy, &routing.Queue{Name: theirs}},
		{false, routing.Declare, &routing.Consumer{Queue: theirs, ID: holder, Exclusive: true}},
		{false, routing.Declare, &routing.Queue{Name: ours, Exclusive: holder}},
		{false, routing.Declare, &routing.Policy{Name: ours, Pattern: p.b, ApplyTo: "all"}},
		{false, routing.Declare, &routing.Policy{Name: ours, Operator: true, ApplyTo: "all"}},
		{false, routing.Delete, &routing.Policy{Name: theirs}},
		{false, routing.Expire, &routing.Queue{Name: theirs}},
		{may(remove), routing.Delete, &routing.Exchange{Name: theirs}},
		{may(remove), routing.Delete, &routing.Queue{Name: theirs}},
	} {
		p.judge(c.entry, c.allowed, p.operate(send, routing.Operation{Verb: c.verb, Entry: c.entry}))
	}
	posing := routing.Operation{Verb: routing.Delete, Entry: &routing.Queue{Name: theirs}, Connection: holder}
	p.judge(posing, false, p.operate(send, posing))

	topology, err := routing.Describe(p.ctx, send)
	must(p.t, err)
	seen := false
	for e := range topology.All() {
		if l, ok := routing.LinkOf(e); ok && l.Owner.Super {
			p.errorf("%+v has the owner that team A has named", e)
		}
		b, isBinding := e.(*routing.Binding)
		seen = seen || isBinding && strings.Contains(fmt.Sprint(b.Source, b.Destination), p.b)
	}
	exchange, queue := topology.Exchange(named(p.b+"events")) != nil, topology.Queue(p.b+"inbox") != nil
	if seen != p.sees() || exchange != p.sees() || queue != p.sees() {
		p.errorf("team A sees B's bindings: %v, exchange: %v, queue: %v", seen, exchange, queue)
	}
}
