package metadata

import (
	"context"
	"fmt"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/rules/routing"
	"balsa/raft"
)

// crowd is a world with many declared queues, each with a topic, group configs and a binding.
type crowd struct{ *world }

func crowdName(name string) routing.Name { return routing.Name{VHost: "/", Name: name} }

func crowdBinding(queue string) *routing.Binding {
	return &routing.Binding{Source: crowdName("amq.direct"), Destination: queue, Key: queue}
}

func newCrowd(t testing.TB, queues int) crowd {
	c := crowd{newWorld(t, 1)}
	c.config.MaxReplicas = 0 // one broker has all partitions
	var records []Record
	for i := range queues {
		name := fmt.Sprint("queue.", i)
		records = append(
			records,
			TopicCreated{
				Topic{ID: c.decider.uuid(), Name: name, Partitions: []Partition{{Replicas: []raft.NodeID{1}}}},
			},
			ConfigChanged{Scope: ScopeGroup, Group: name, Key: shareAutoOffsetReset, Value: new("earliest")},
			routingChanged{routing.Change{Entry: &routing.Queue{Name: crowdName(name), Durable: true}}},
			routingChanged{routing.Change{Entry: crowdBinding(name)}})
	}
	c.image = c.image.Apply(c.image.Version+1, records)
	return c
}

// send decides and applies a request, without the checks of world.do.
func (c crowd) send(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	d, err := c.decider.Decide(c.image, acl.Anonymous, req)
	if err != nil || len(d.Records) == 0 {
		c.t.Fatalf("no change: %+v, %v", d.Response, err)
	}
	c.image = c.image.Apply(c.image.Version+1, d.Records)
	return d.Response, nil
}

func (c crowd) route(verb routing.Verb, e routing.Entry) {
	routing.Do(c.t.Context(), c.send, routing.Operation{Verb: verb, Entry: e})
}

// crowdSteps must be taken in this order, with the same name.
var crowdSteps = []struct {
	name string
	do   func(c crowd, name string)
}{
	{"create a topic", func(c crowd, name string) {
		topic := kmsg.CreateTopicsRequestTopic{Topic: name + ".topic", NumPartitions: 1, ReplicationFactor: 1}
		c.send(c.t.Context(), &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{topic}})
	}},
	{"declare a queue", func(c crowd, name string) {
		c.route(routing.Declare, &routing.Queue{Name: crowdName(name), Durable: true})
	}},
	{"bind it", func(c crowd, name string) { c.route(routing.Declare, crowdBinding(name)) }},
	{"delete it", func(c crowd, name string) { c.route(routing.Delete, &routing.Queue{Name: crowdName(name)}) }},
}

// costs returns the bytes that each step allocates.
func (c crowd) costs() []uint64 {
	const rounds = 50
	bytes := make([]uint64, len(crowdSteps))
	for round := range rounds + 1 {
		for i, step := range crowdSteps {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			step.do(c, fmt.Sprint("new.", round))
			if runtime.ReadMemStats(&after); round > 0 { // the first round counts the crowd
				bytes[i] += (after.TotalAlloc - before.TotalAlloc) / rounds
			}
		}
	}
	return bytes
}

func TestAChangeCostsLittleMoreInALargeCluster(t *testing.T) {
	many := 50_000
	if testing.Short() {
		many = 5000
	}
	small, large := newCrowd(t, 100).costs(), newCrowd(t, many).costs()
	for i, step := range crowdSteps {
		t.Logf("%s: %d bytes among 100 queues, and %d among %d", step.name, small[i], large[i], many)
		if large[i] > 2*small[i] {
			t.Errorf("%s costs more than twice as much", step.name)
		}
	}
}
