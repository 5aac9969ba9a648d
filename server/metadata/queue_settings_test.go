package metadata

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/config"
)

// oneQueue is a cluster with the declared queue q. Each decision passes through a snapshot.
type oneQueue struct {
	*testing.T

	decider *Decider
	image   *Image
}

var queueName = routing.Name{VHost: "/", Name: "q"}

func declare(t *testing.T, arguments amqp.Table) *oneQueue {
	settings := config.Default()
	d := &oneQueue{
		t, NewDecider(&settings, func(raft.NodeID) bool { return true }, rand.New(rand.NewPCG(1, 2))),
		NewImage(),
	}
	d.do(routing.Declare, &routing.Queue{Name: queueName, Durable: true, Arguments: arguments})
	return d
}

func (d *oneQueue) send(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	decision, err := d.decider.Decide(d.image, acl.Anonymous, req)
	if err == nil {
		d.image, err = RestoreImage(d.image.Apply(d.image.Version+1, decision.Records).Snapshot())
	}
	return decision.Response, err
}

func (d *oneQueue) do(verb routing.Verb, e routing.Entry) {
	d.Helper()
	results, err := routing.Do(d.Context(), d.send, routing.Operation{Verb: verb, Entry: e})
	if err != nil || results[0] != nil {
		d.Fatal(err, results)
	}
}

// policy sets a policy with one key, or deletes it if the value is negative.
func (d *oneQueue) policy(operator bool, key string, value int64) {
	d.Helper()
	verb := routing.Declare
	if value < 0 {
		verb = routing.Delete
	}
	d.do(verb, &routing.Policy{
		Name: queueName, Operator: operator, ApplyTo: "all", Definition: amqp.Table{}.With(key, value),
	})
}

// alter sets configs, given as NAME=VALUE, in one request. It deletes those without a value, and
// returns the refusals.
func (d *oneQueue) alter(configs ...string) (refusals string) {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "q"},
		{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "q"},
	}
	for _, text := range configs {
		name, value, _ := strings.Cut(text, "=")
		op, r := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value}, &req.Resources[0]
		if value == "" {
			op.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		if strings.HasPrefix(name, "share.") {
			r = &req.Resources[1]
		}
		r.Configs = append(r.Configs, op)
	}
	resp, err := d.send(d.Context(), req)
	if err != nil {
		d.Fatal(err)
	}
	for _, r := range resp.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if r.ErrorCode != 0 {
			refusals += *r.ErrorMessage
		}
	}
	return refusals
}

// want checks the value of a setting's config, and the value that holds with its source.
func (d *oneQueue) want(flag, want string) {
	d.Helper()
	q, s := d.image.Routing.Queue("q"), queueing.SettingOf(flag)
	configs := d.image.resourceOf(q, s).set
	o := d.image.Routing.Origin(configs, q, s)
	if got := fmt.Sprintf("%s: %s %s", s.ValueIn(configs), o.Value, o.Source); got != want {
		d.Fatalf("%s is %q, want %q", flag, got, want)
	}
}

// Any order of policies and alterations gives the value that a plain model gives.
func TestSourcesDoNotOverwriteEachOther(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	d := declare(t, amqp.Table{}.With("x-max-length", int64(3)))
	policy, ceiling, altered := int64(-1), int64(-1), int64(-1)
	for range 2000 {
		n := r.Int64N(7) - 1
		switch r.IntN(4) {
		case 0:
			policy = n
			d.policy(false, "max-length", n)
		case 1:
			ceiling = n
			d.policy(true, "max-length", n)
		case 2:
			altered = -1
			d.alter("queue.max.messages=")
		case 3:
			n = max(n, 0)
			refusal := d.alter(fmt.Sprint("queue.max.messages=", n))
			if above := ceiling >= 0 && n > ceiling; above != strings.Contains(refusal, "operator policy") {
				t.Fatalf("%d under the ceiling %d: %q", n, ceiling, refusal)
			} else if !above {
				altered = n
			}
		}
		want := int64(3)
		if altered >= 0 {
			want = altered
		} else if policy >= 0 {
			want = min(want, policy)
		}
		if ceiling >= 0 {
			want = min(want, ceiling)
		}
		if got := d.image.Topic("q").Configs[queueing.ConfigMaxMessages]; got != fmt.Sprint(want) {
			t.Fatalf("policy %d, ceiling %d, altered %d: got %s, want %d", policy, ceiling, altered, got, want)
		}
	}
}

func TestOneRequestAltersTopicAndGroup(t *testing.T) {
	d := declare(t, amqp.Table{}.With(routing.ArgQueueType, "quorum"))
	d.alter("queue.max.messages="+strings.Repeat("0", 20_000)+"7", "share.delivery.count.limit=9")
	d.policy(true, "max-length", 1)
	d.want("max-messages", "1: 1 operator policy")
	d.policy(true, "delivery-limit", 1)
	d.want("max-messages", "7: 7 altered")
	d.want("max-deliveries", "2: 2 operator policy")
	d.policy(true, "", -1)
	d.want("max-deliveries", "9: 9 altered")
	d.alter("share.delivery.count.limit=")
	d.want("max-deliveries", "21: 21 default")
}

func TestSourcesOfTheTTL(t *testing.T) {
	d := declare(t, nil)
	wantOnMessages := func(want int64) {
		t.Helper()
		if got := d.image.Routing.MessageTTL("q"); got != want {
			t.Fatalf("messages get %d, want %d", got, want)
		}
	}
	d.policy(false, "message-ttl", 50)
	d.want("ttl", "-1: 50 policy")
	d.alter("retention.ms=70") // it has no effect without delete
	wantOnMessages(50)
	d.alter("retention.ms=70", "cleanup.policy=ack,delete")
	wantOnMessages(-1)
	d.policy(true, "message-ttl", 60)
	d.want("ttl", "70: 60 operator policy")
	wantOnMessages(60)
	d.policy(true, "", -1)
	d.policy(false, "", -1)
	d.want("ttl", "70: 70 altered")
	d.alter("retention.ms=")
	d.want("ttl", "-1: -1 default") // not the default of topics
}

// Stored metadata may have an alteration only in the config.
func TestAlterationThatIsOnlyInTheConfig(t *testing.T) {
	d := declare(t, nil)
	d.image = d.image.Apply(d.image.Version+1, []Record{ConfigChanged{
		Scope: ScopeTopic, Topic: d.image.Topic("q").ID, Key: "queue.max.messages", Value: new("5"),
	}})
	d.policy(false, "max-length", 1000)
	d.policy(false, "", -1)
	d.want("max-messages", "5: 5 altered")
	d.policy(true, "max-length", 1)
	d.policy(true, "", -1)
	d.want("max-messages", "5: 5 altered")
}

func TestWritingConfigsBackAltersNothing(t *testing.T) {
	d := declare(t, nil)
	d.policy(false, "max-length", 5)
	resource := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "q"}
	for name, value := range d.image.Topic("q").Configs {
		resource.Configs = append(resource.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	resource.Configs = append(resource.Configs,
		kmsg.AlterConfigsRequestResourceConfig{Name: "retention.ms", Value: new("604800000")})
	req := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{resource}}
	if _, err := d.send(t.Context(), req); err != nil {
		t.Fatal(err)
	}
	d.policy(false, "max-length", 6)
	d.want("max-messages", "6: 6 policy")
	d.want("ttl", "-1: -1 default")
}

// AlterConfigs removes cleanup.policy if a tool does not list it.
func TestQueueGetsItsSettingsBackWithItsCleanupPolicy(t *testing.T) {
	d := declare(t, amqp.Table{}.With(routing.ArgMessageTTL, int64(50)))
	d.policy(true, "max-length", 5)
	resource := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "q"}
	req := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{resource}}
	if _, err := d.send(t.Context(), req); err != nil {
		t.Fatal(err)
	}
	d.alter("cleanup.policy=ack")
	d.want("max-messages", "5: 5 operator policy")
	d.want("ttl", "50: 50 argument")
}

// forget makes q a topic that has come from a backup, and returns its declaration there.
func (d *oneQueue) forget() *routing.Queue {
	saved, order := d.image.Routing.Queue("q"), RestoreOrder{}.String()
	d.image = d.image.Apply(d.image.Version+1, []Record{
		routingChanged{routing.Change{Entry: saved, Removed: true}},
		ConfigChanged{Scope: ScopeTopic, Topic: d.image.Topic("q").ID, Key: ConfigRestore, Value: &order},
	})
	return saved
}

func TestRestoreLiftsACeilingThatIsGone(t *testing.T) {
	d := declare(t, nil)
	d.alter("queue.max.messages=5")
	d.policy(true, "max-length", 2)
	saved := d.forget()
	d.policy(true, "", -1)
	d.do(routing.Restore, saved)
	d.want("max-messages", "5: 5 altered")
}

func TestRestoreKeepsAlterations(t *testing.T) {
	d := declare(t, nil)
	d.alter("queue.max.messages=5")
	d.policy(true, "max-length", 2)
	saved := d.forget()
	forged := saved.WithAlteration(queueing.SettingOf("max-messages"), "many")
	results, err := routing.Do(t.Context(), d.send, routing.Operation{Verb: routing.Restore, Entry: forged})
	if err != nil || results[0] == nil {
		t.Fatalf("an invalid alteration is restored: %v", err)
	}
	d.do(routing.Restore, saved)
	d.want("max-messages", "2: 2 operator policy")
	d.policy(true, "", -1)
	d.want("max-messages", "5: 5 altered")
}

// Release 0.4 has stored the time to live of an imported policy as retention.ms. That is no alteration.
// The messages from then have no time of their own, so it stays until it would cut that of new ones short.
func TestTTLOfAnOldImport(t *testing.T) {
	ttl := amqp.Table{}.With(routing.ArgMessageTTL, int64(50))
	d := declare(t, ttl)
	imported := routing.Change{Entry: &routing.Queue{Name: queueName, Policy: ttl}}
	d.image = d.image.Apply(d.image.Version+1, []Record{routingChanged{imported}})
	d.policy(false, "message-ttl", 50)
	d.want("ttl", "50: 50 policy")
	d.policy(false, "message-ttl", 1)
	d.want("ttl", "50: 1 policy")
	d.policy(false, "message-ttl", 51)
	d.want("ttl", "-1: 51 policy")
}
