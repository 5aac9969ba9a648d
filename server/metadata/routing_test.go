package metadata

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/config"
)

func randomOperation(r *rand.Rand) routing.Operation {
	name := func() routing.Name { return routing.Name{VHost: "/", Name: []string{"a.b", "a_b", "c@"}[r.IntN(3)]} }
	policy := amqp.Table{}.With([]string{routing.ArgMessageTTL, routing.ArgDeliveryLimit}[r.IntN(2)], r.Int32N(3))
	verbs := []routing.Verb{
		routing.Declare, routing.Verify, routing.Delete, routing.DeleteUnused, routing.SetPolicy, routing.Expire,
	}
	return routing.Operation{Verb: verbs[r.IntN(10)%len(verbs)*r.IntN(2)], Entry: []routing.Entry{
		&routing.Exchange{Name: name(), Type: routing.Fanout, AutoDelete: r.IntN(2) == 0},
		&routing.Queue{Name: name(), AutoDelete: r.IntN(2) == 0, Policy: policy},
		&routing.Binding{Source: name(), Destination: name().Name, ToExchange: r.IntN(2) == 0},
		&routing.Consumer{Queue: name(), ID: routing.Holder{Number: r.Uint64N(2)}},
		&routing.Policy{
			Name: name(), Operator: r.IntN(3) == 0, Pattern: name().Name, ApplyTo: "all", Priority: r.Int64N(2),
			Definition: amqp.Table{}.With([]string{"message-ttl", "max-length"}[r.IntN(2)], r.Int32N(3)),
		},
	}[r.IntN(5)]}
}

// Any batch of operations must leave whole queues, no entry without its ends, and a snapshot that opens.
func TestRoutingStaysConsistent(t *testing.T) {
	r, settings, img := rand.New(rand.NewPCG(5, 6)), config.Default(), NewImage()
	d := NewDecider(&settings, func(raft.NodeID) bool { return true }, r)
	send := func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		decision, err := d.Decide(img, acl.Anonymous, req)
		img = img.Apply(img.Version+1, decision.Records)
		return decision.Response, err
	}
	seen := map[string]bool{}
	for range 2000 {
		ops := make([]routing.Operation, 1+r.IntN(12))
		for i := range ops {
			ops[i] = randomOperation(r)
		}
		_, err := routing.Do(t.Context(), send, ops...)
		if err == nil && r.IntN(10) == 0 {
			_, err = send(t.Context(), &kmsg.DeleteTopicsRequest{TopicNames: []string{"a.b", "a_b"}})
		}
		if err != nil {
			t.Fatal(err)
		}
		queues, state := 0, d.resolver.Routing(img)
		for entry := range state.All() {
			seen[fmt.Sprintf("%T", entry)] = true
			if plan, err := state.Decide(routing.Operation{Entry: entry}); err != nil || !plan.Empty() {
				t.Fatalf("%+v cannot be declared again: %v", entry, err)
			}
			if q, ok := entry.(*routing.Queue); ok {
				queues++
				if anew, _ := state.WithPolicies(q); fmt.Sprint(anew) != fmt.Sprint(q) {
					t.Fatalf("%+v has not followed its policies: want %+v", q, anew)
				}
				got := fmt.Sprint(img.Topic(q.Name.Topic()).Configs, img.GroupConfigs(q.Name.Topic()))
				if want := fmt.Sprint(q.Configs()); got != want {
					t.Fatalf("%+v has the configs %s, want %s", q, got, want)
				}
			}
		}
		if img.TopicCount() != queues || len(maps.Collect(img.AllGroupConfigs())) != queues {
			t.Fatalf(
				"%d queues have %d topics and %d groups", queues, img.TopicCount(),
				len(maps.Collect(img.AllGroupConfigs())),
			)
		}
		restored, err := RestoreImage(img.Snapshot())
		if err != nil || !bytes.Equal(restored.Snapshot(), img.Snapshot()) {
			t.Fatalf("the snapshot differs: %v", err)
		}
	}
	if len(seen) != 5 {
		t.Errorf("saw %v", seen)
	}
}

// A policy changes all its queues in one entry, which must hold the queues of a large cluster.
func TestPolicyReachesManyQueues(t *testing.T) {
	settings, img := config.Default(), NewImage()
	d := NewDecider(&settings, func(raft.NodeID) bool { return true }, rand.New(rand.NewPCG(1, 2)))
	do := func(ops ...routing.Operation) {
		t.Helper()
		results, err := routing.Do(t.Context(), func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
			decision, err := d.Decide(img, acl.Anonymous, req)
			img = img.Apply(img.Version+1, decision.Records)
			return decision.Response, err
		}, ops...)
		if err != nil || results[len(results)-1] != nil {
			t.Fatal(err, results[len(results)-1:])
		}
	}
	queues := make([]routing.Operation, 10_000)
	if testing.Short() {
		queues = queues[:300]
	}
	for i := range queues {
		queues[i].Entry = &routing.Queue{Name: routing.Name{VHost: "shop", Name: fmt.Sprint("orders.customer.", i)}}
	}
	do(queues...)
	do(routing.Operation{Entry: &routing.Policy{
		Name: routing.Name{VHost: "shop", Name: "p"}, Pattern: `(?<!\.dlq)$`, ApplyTo: "queues",
		Definition: amqp.Table{}.With("max-length", int64(7)).With("dead-letter-exchange", "failed"),
	}})
	for name, topic := range img.TopicsByName() {
		if topic.Configs[queueing.ConfigMaxMessages] != "7" {
			t.Fatalf("%s has the configs %v", name, topic.Configs)
		}
	}
}

func TestExclusiveQueueCannotBeReassigned(t *testing.T) {
	w := newWorld(t, 2)
	w.tryCreate(byHand("q", []int32{1}))
	q := &routing.Queue{Name: routing.Name{VHost: "/", Name: "q"}, Exclusive: routing.Holder{Number: 1}}
	w.image = w.image.Apply(w.image.Version+1, routingRecords([]routing.Change{{Entry: q}}))
	for _, to := range [][]int32{{2}, {1, 2}} {
		if code, text := w.reassign(reassignment("q", 0, to...)); code != kerr.InvalidReplicaAssignment.Code {
			t.Errorf("to %v: got code %d, %q", to, code, text)
		}
	}
	if code, text := w.reassign(reassignment("q", 0, 1)); code != 0 {
		t.Errorf("a plan that moves nothing is refused: %s", text)
	}
}
