//go:build e2e

package teams

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/owned"
	"balsa/protocol/rules/routing"
	"balsa/test/harness/amqpclient"
)

func (p amqpPair) operatorOf(user string) (*operator.Cluster, *queue.Queues) {
	client := dial(p.t, p.node.kafka, login(user))
	broker := func(id int32) kmsg.Requestor { return client.Broker(int(id)) }
	return &operator.Cluster{Client: client, Broker: broker}, queue.New(client)
}

// ownerLeaves follows the manual. Team A also has a binding to an exchange of team B.
func (p amqpPair) ownerLeaves() {
	p.connA.Do(bind(p.b+"events", p.a+"inbox"), declare(p.a+"work", routing.ArgDeadLetterExchange, p.a+"events"))
	_, queues := p.operatorOf(p.a)
	must(p.t, queues.CreateSchedule(p.ctx, queue.Schedule{Name: "yearly", Queue: p.a + "work", Cron: "@yearly"}))
	admin := dial(p.t, p.node.admin)
	broker := func(id int32) kmsg.Requestor { return admin.Broker(int(id)) }
	cluster := &operator.Cluster{Client: admin, Broker: broker}
	if err := cluster.DeleteUser(p.ctx, p.a); err == nil || !strings.Contains(err.Error(), "balsa user adopt") {
		p.t.Fatalf("the deletion of an owner: %v", err)
	}
	must(p.t, p.connB.Publish(amqpclient.Message{Exchange: p.b + "events", Body: early}))

	things, err := cluster.Owned(p.ctx, owned.Query{User: p.a})
	must(p.t, err)
	for _, t := range things {
		must(p.t, cluster.Adopt(p.ctx, queue.New(admin), t))
	}
	must(p.t, cluster.DeleteUser(p.ctx, p.a))
	must(p.t, p.connB.Publish(amqpclient.Message{Exchange: p.b + "events", Body: late}))
	p.allow(kadm.NewACLs().Topics(p.a + "inbox").Groups(p.a + "inbox").Allow("User:" + p.b).Operations(kadm.OpAll))
	p.wantBodies(p.connB, p.a+"inbox", early, late)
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
