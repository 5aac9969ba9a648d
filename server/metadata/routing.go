package metadata

import (
	"cmp"
	"maps"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/routing"
	"balsa/protocol/tagged"
)

// routingChanged adds, replaces or removes an entry of Image.Routing.
type routingChanged struct{ change routing.Change }

func (routingChanged) kind() recordKind { return kindRoutingChanged }

func (r routingChanged) fields(f *wire.Fields) Record {
	r.change.Fields(f)
	return r
}

func routingRecords(changes []routing.Change) []Record {
	records := make([]Record, len(changes))
	for i, c := range changes {
		records[i] = routingChanged{c}
	}
	return records
}

// Routing returns the topology of an image, with the kinds of its topics.
func (r *Resolver) Routing(img *Image) routing.State {
	config := func(topic, name string) string {
		if d := topicConfigs.find(name); d != nil {
			return cmp.Or(img.Topic(topic).Configs[name], r.unsetValue(img, d))
		}
		return r.GroupValue(img, topic, name)
	}
	kind := func(topic string) routing.TopicKind {
		switch {
		case img.Topic(topic) == nil:
			return routing.NoTopic
		case r.IsQueue(img, topic):
			return routing.QueueTopic
		}
		return routing.StreamTopic
	}
	denied := func(prefix string) (names []string) {
		for b := range img.ACLs.All() {
			if !b.Allow && strings.HasPrefix(b.Name, prefix) {
				names = append(names, b.Name)
			}
		}
		return names
	}
	granted := func(prefix string) bool {
		for b := range img.ACLs.All() {
			if b.Allow && b.Name == prefix {
				return true
			}
		}
		return false
	}
	restored := func(topic string) bool { return img.Topic(topic).Configs[ConfigRestore] != "" }
	return routing.State{
		Topology: img.Routing, Version: img.Version, Kind: kind, Config: config, Denied: denied, Restored: restored,
		Granted: granted, PlainPrefixes: img.plainPrefixes(),
	}
}

// alterRouting answers the routing.Operations of a request. The handler has checked their rights.
func (d *Decider) alterRouting(img *Image, req *kmsg.IncrementalAlterConfigsRequest) (Decision, error) {
	var ops routing.Operations
	if err := wire.Decode(protocol.BytesTag(&req.UnknownTags, tagged.Routing), &ops); err != nil {
		return Decision{}, failf(kerr.InvalidRequest, "%v", err)
	}
	c := creation{img: img, loads: d.countLoads(img), left: MaxPartitionsPerRequest}
	results := make(routing.Results, len(ops))
	var all []Record
	var matching time.Duration
	for i, op := range ops {
		state := d.resolver.Routing(c.img)
		state.Matching = &matching
		plan, refused := state.Decide(op)
		if results[i] = refused; refused != nil {
			continue
		}
		records, f := d.carryOut(&c, op, plan)
		if f != nil {
			results[i] = amqp.Errorf(amqp.PreconditionFailed, "%s", f.message)
			continue
		}
		if all = append(all, records...); i+1 < len(ops) {
			c.img = c.img.Apply(img.Version, records)
		}
	}
	resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	resp.UnknownTags.Set(tagged.Routing, wire.Append(nil, &results))
	return Decision{Records: all, Response: resp}, nil
}

// carryOut returns the records of a plan. A queue's topic, group configs and declaration come and go
// in one entry, so a failure leaves no part of it behind.
func (d *Decider) carryOut(c *creation, op routing.Operation, plan routing.Plan) (records []Record, f *failure) {
	if t := c.img.Topic(plan.DeleteTopic); t != nil {
		if _, asked := op.Entry.(*routing.Queue); asked && op.Verb != routing.Expire &&
			!d.resolver.deletesTopics(c.img) {
			return nil, failf(kerr.TopicDeletionDisabled, "Topic deletion is disabled.")
		}
		records = c.img.topicDeletion(t)
	}
	// A deletion needs no room, although the policies that take over may be larger.
	for _, change := range plan.Changes {
		if growth := c.img.Routing.Growth(change); op.Verb != routing.Delete {
			if f := d.budget.take(charge{d.budget.ledger(bounds.Routing), growth.User, growth.Bytes}); f != nil {
				return nil, f
			}
		}
	}
	changes := routingRecords(plan.Changes)
	for _, q := range plan.Governed {
		var more []Record
		switch before := c.img.Routing.Queue(q.Name.Topic()); {
		case op.Verb == routing.Restore:
			more, f = c.img.restoreSettings(op.Entry.(*routing.Queue), q, plan.After)
		case before != nil:
			more = c.img.followPolicies(before, c.img.Routing, q, plan.After)
		default:
			more, f = d.createQueue(c, q)
			records, more = append(records, more...), nil
		}
		if f != nil {
			return nil, f
		}
		changes = append(changes, more...)
	}
	return append(records, changes...), nil
}

// createQueue returns the records for the topic and the group configs of a new queue. An exclusive queue
// ends with its connection, so it has one replica, on that node.
func (d *Decider) createQueue(c *creation, q *routing.Queue) ([]Record, *failure) {
	configs, ofGroup := q.Configs()
	asked := kmsg.CreateTopicsRequestTopic{Topic: q.Name.Topic(), NumPartitions: 1, ReplicationFactor: -1}
	if q.IsExclusive() {
		asked.NumPartitions = -1
		asked.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{
			{Replicas: []int32{q.Exclusive.Process.Node}},
		}
	}
	for name, value := range configs {
		asked.Configs = append(asked.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	t, f := d.newTopic(c, &asked)
	if f != nil {
		return nil, f
	}
	if q.IsStream() {
		return []Record{TopicCreated{*t}}, nil
	}
	group := resourceKey{kmsg.ConfigResourceTypeGroupConfig, t.Name}
	records, f := d.alter(c.img, group, 1, new(kmsg.Tags), nil, func(res resource) (map[string]string, *failure) {
		all := map[string]string{}
		maps.Copy(all, res.set)
		maps.Copy(all, ofGroup)
		return all, nil
	})
	return append([]Record{TopicCreated{*t}}, records...), f
}
