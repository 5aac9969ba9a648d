//go:build e2e

package teams

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/amqp"
	"balsa/internal/client/operator"
	"balsa/internal/rules/owned"
	"balsa/internal/rules/routing"
	"balsa/protocol/queue"
	"balsa/test/harness/amqpclient"
)

func (p amqpPair) operatorOf(user string) (*operator.Cluster, *queue.Queues) {
	client := dial(p.t, p.node.kafka, login(user))
	broker := func(id int32) kmsg.Requestor { return client.Broker(int(id)) }
	return &operator.Cluster{Client: client, Broker: broker}, queue.New(client)
}

func (p amqpPair) recreate(user string) {
	_, err := p.admin.AlterUserSCRAMs(p.ctx, []kadm.DeleteSCRAM{{User: user, Mechanism: kadm.ScramSha256}}, nil)
	must(p.t, err)
	_, err = p.admin.AlterUserSCRAMs(p.ctx, nil, []kadm.UpsertSCRAM{
		{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password},
	})
	must(p.t, err)
}

// stolenPassword follows the manual. Team A also has a binding to an exchange of team B.
func (p amqpPair) stolenPassword() {
	p.connA.Do(bind(p.b+"events", p.a+"inbox"), declare(p.a+"work", routing.ArgDeadLetterExchange, p.a+"events"))
	_, queues := p.operatorOf(p.a)
	must(p.t, queues.CreateSchedule(p.ctx, queue.Schedule{Name: "yearly", Queue: p.a + "work", Cron: "@yearly"}))
	p.recreate(p.a)

	own := amqpclient.Message{Exchange: p.a + "events", Body: fromA}
	if err := p.connect(p.a, "/").Publish(own); amqpclient.Code(err) != amqp.AccessRefused {
		p.t.Errorf("a publish to the user's own dormant binding: %v", err)
	}
	must(p.t, p.connB.Publish(amqpclient.Message{Exchange: p.b + "events", Body: "missed"}))

	cluster, queues := p.operatorOf(p.a)
	things, err := cluster.Owned(p.ctx, owned.Query{User: p.a})
	must(p.t, err)
	for _, t := range things {
		must(p.t, cluster.Adopt(p.ctx, queues, t))
	}
	if left, err := cluster.Owned(p.ctx, owned.Query{Dormant: true}); err != nil || len(left) > 0 {
		p.t.Errorf("still dormant: %v, %v", left, err)
	}
	again := p.connect(p.a, "/")
	must(p.t, again.Publish(own))
	must(p.t, p.connB.Publish(amqpclient.Message{Exchange: p.b + "events", Body: late}))
	p.wantBodies(again, p.a+"inbox", fromA, late)
}

// readerAdoptsNothing lets team A read the queue of team B and change its group, but not write.
func (p amqpPair) readerAdoptsNothing() {
	name := p.b + "inbox"
	_, queues := p.operatorOf(p.b)
	must(p.t, queues.CreateSchedule(p.ctx, queue.Schedule{Name: "yearly", Queue: name, Cron: "@yearly"}))
	p.allow(kadm.NewACLs().Groups(name).Allow("User:" + p.a).Operations(kadm.OpAlterConfigs))
	cluster, queues := p.operatorOf(p.a)
	things, err := cluster.Owned(p.ctx, owned.Query{Topic: name})
	must(p.t, err)
	things = slices.DeleteFunc(things, func(t owned.Thing) bool { return t.Kind == owned.Hold })
	if len(things) != 2 {
		p.t.Fatalf("got %v, want the schedule and the binding", things)
	}
	things[1].Refusal = "" // the broker must refuse it, too
	for _, t := range things {
		if err := cluster.Adopt(p.ctx, queues, t); err == nil || !strings.Contains(err.Error(), "WRITE") {
			p.t.Errorf("%s: %v", t, err)
		}
	}
}
