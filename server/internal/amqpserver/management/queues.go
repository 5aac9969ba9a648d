package management

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/internal/amqpserver"
)

// queue is a queue or a stream.
type queue struct {
	routing.Name

	topic    *cluster.Topic
	declared *routing.Queue // nil: another front end has created it
	stream   bool
	sources  []*cluster.Topic // the other topics to which it subscribes
}

func (r *request) newQueue(name routing.Name, t *cluster.Topic) *queue {
	q := &queue{Name: name, topic: t, declared: r.state.Queue(t.Name), stream: !r.Resolver.IsQueue(r.image, t.Name)}
	for config := range r.image.GroupConfigs[t.Name] {
		source, ok := strings.CutPrefix(config, cluster.ShareFilterPrefix)
		if other := r.image.TopicsByName[source]; ok && other != nil && other != t && !q.stream {
			q.sources = append(q.sources, other)
		}
	}
	return q
}

// nameOf returns the name by which AMQP reaches a topic. ok is false if there is none.
func nameOf(topology routing.Topology, topic string) (_ routing.Name, ok bool) {
	if q := topology.Queue(topic); q != nil {
		return q.Name, true
	}
	for b := range topology.BindingsTo(topic) {
		return b.Target(), true
	}
	name := routing.Name{VHost: routing.DefaultVHost, Name: topic}
	if vhost, rest, found := strings.Cut(topic, "--"); found {
		name = routing.Name{VHost: vhost, Name: rest}
	}
	return name, name.Topic() == topic
}

// visibleQueues returns the queues of all front ends, and the streams that AMQP has declared or bound.
func (r *request) visibleQueues() (all []*queue) {
	for topic, t := range r.image.TopicsByName {
		listed := r.state.Queue(topic) != nil || r.Resolver.IsQueue(r.image, topic)
		for range r.state.BindingsTo(topic) {
			listed = true
			break
		}
		if name, ok := nameOf(r.state.Topology, topic); listed && ok && r.inVHost(name.VHost) && r.sees(name) {
			all = append(all, r.newQueue(name, t))
		}
	}
	slices.SortFunc(all, func(a, b *queue) int { return compareNames(a.Name, b.Name) })
	return all
}

func compareNames(a, b routing.Name) int {
	return cmp.Or(cmp.Compare(a.VHost, b.VHost), cmp.Compare(a.Name, b.Name))
}

// topicsOf returns the topics whose leaders know the lengths of some queues.
func topicsOf(queues []*queue) (topics []string) {
	for _, q := range queues {
		topics = append(topics, q.topic.Name)
		for _, source := range q.sources {
			topics = append(topics, source.Name)
		}
	}
	return topics
}

// length has the numbers of a queue, or the sum of several.
type length struct {
	ready, unacked int64
	published      int64 // since the queue was created, by all front ends
}

func (n length) addTo(row object) {
	row["messages"], row["messages_ready"], row["messages_unacknowledged"] = n.ready+n.unacked, n.ready, n.unacked
}

// lengthOf sums up the partitions of a queue. known is false if the leader of one has not answered.
func (c *census) lengthOf(q *queue) (n length, known bool) {
	for _, t := range append([]*cluster.Topic{q.topic}, q.sources...) {
		for p := range t.Partitions {
			d, found := c.depths[cluster.TopicPartition{Topic: t.ID, Partition: int32(p)}]
			if !found {
				return length{}, false
			}
			i := slices.IndexFunc(d.Groups, func(g GroupDepth) bool { return g.Group == q.topic.Name })
			if i >= 0 && !q.stream {
				n.ready, n.unacked = n.ready+d.Groups[i].Ready, n.unacked+d.Groups[i].Unacked
			} else if t == q.topic { // as the answer to queue.declare
				n.ready += d.End - d.Start
			}
			if t == q.topic {
				n.published += d.End
			}
		}
	}
	return n, true
}

// mayCount says whether the user may know the length of a queue, which is that of its group.
func (r *request) mayCount(q *queue) bool {
	return q.stream || r.rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, q.topic.Name)
}

// requireLength refuses an answer without the length of a queue. KEDA would take the queue for empty,
// and stop its workers.
func (r *request) requireLength(c *census, q *queue) *refusal {
	if !r.mayCount(q) {
		return r.require(kmsg.ACLResourceTypeGroup, q.topic.Name)
	}
	if _, known := c.lengthOf(q); !known {
		return unavailable("the length of %s is not known, because no leader of it answers: "+
			"see `balsa cluster status`", q.AsQueue())
	}
	return nil
}

func (r *request) queue() (any, *refusal) {
	name := r.name("queue")
	if refused := r.require(kmsg.ACLResourceTypeTopic, name.Topic()); refused != nil {
		return nil, refused
	}
	t := r.image.TopicsByName[name.Topic()]
	if t == nil {
		return nil, errNotFound
	}
	q := r.newQueue(name, t)
	c := r.takeCensus(question{topics: topicsOf([]*queue{q})}, true)
	if refused := r.requireLength(c, q); refused != nil {
		return nil, refused
	}
	return r.single(r.describeQueue(c, q))
}

func (r *request) queues() (any, *refusal) {
	l, refused := parseListing(r.query)
	if refused != nil {
		return nil, refused
	}
	all := r.visibleQueues()
	kept, refused := filter(l, all, func(q *queue) string { return q.Name.Name })
	if refused != nil {
		return nil, refused
	}
	c, rows := r.takeCensus(question{topics: topicsOf(kept)}, true), make([]object, len(kept))
	for i, q := range kept {
		if l.name != "" { // an autoscaler adds them up
			if refused := r.requireLength(c, q); refused != nil {
				return nil, refused
			}
		}
		rows[i] = r.describeQueue(c, q)
	}
	return l.answer(rows, len(all)), nil
}

func (r *request) describeQueue(c *census, q *queue) object {
	row := object{
		"name": q.Name.Name, "vhost": q.VHost, "type": "classic", "durable": true, "auto_delete": false,
		"exclusive": q.declared.IsExclusive(), "arguments": amqp.Table{}, "state": "running",
		"consumers": r.countConsumers(q),
	}
	if d := q.declared; d != nil {
		row["durable"], row["auto_delete"] = d.Durable, d.AutoDelete
		r.addSettings(row, q)
	}
	if q.stream {
		row["type"] = "stream"
	} else if q.declared.Quorum() {
		row["type"] = "quorum"
	}
	if d, found := c.depths[cluster.TopicPartition{Topic: q.topic.ID}]; found && len(q.topic.Partitions) == 1 {
		row["node"] = nodeName(d.leader)
	}
	n, known := c.lengthOf(q)
	if !known {
		row["state"] = "down"
	}
	if !r.mayCount(q) {
		return row
	}
	stats := object{}
	if known {
		n.addTo(row)
		stats["publish"] = n.published
	}
	// The history has the rate of all front ends, but is slower, and knows a new queue only after 20 s.
	// The two totals are read at slightly different times.
	if own := c.traffic.Queues[q.topic.Name].Published; known && own.Total+own.Recent/10 >= n.published {
		stats["publish_details"] = object{"rate": own.Rate()}
	} else if rate, known := r.PublishRate(q.topic); known {
		stats["publish_details"] = object{"rate": rate}
	}
	if len(c.traffic.Silent) == 0 {
		addDeliveries(stats, c.traffic.Queues[q.topic.Name])
	}
	row["message_stats"] = stats
	return row
}

func (r *request) countConsumers(q *queue) (n int64) {
	for range r.state.ConsumersOf(q.topic.Name) {
		n++
	}
	return n
}

func addDeliveries(stats object, queues ...amqpserver.QueueCounts) {
	var sum amqpserver.QueueCounts
	for _, q := range queues {
		sum = amqpserver.QueueCounts{
			Delivered: sum.Delivered.Plus(q.Delivered), DeliveredNoAck: sum.DeliveredNoAck.Plus(q.DeliveredNoAck),
			Got: sum.Got.Plus(q.Got), GotNoAck: sum.GotNoAck.Plus(q.GotNoAck),
			Redelivered: sum.Redelivered.Plus(q.Redelivered), Acknowledged: sum.Acknowledged.Plus(q.Acknowledged),
		}
	}
	addCount(stats, "deliver", sum.Delivered)
	addCount(stats, "deliver_no_ack", sum.DeliveredNoAck)
	addCount(stats, "get", sum.Got)
	addCount(stats, "get_no_ack", sum.GotNoAck)
	addCount(stats, "deliver_get", sum.Delivered.Plus(sum.DeliveredNoAck).Plus(sum.Got).Plus(sum.GotNoAck))
	addCount(stats, "redeliver", sum.Redelivered)
	addCount(stats, "ack", sum.Acknowledged)
}

func addCount(stats object, name string, c routing.Count) {
	stats[name], stats[name+"_details"] = c.Total, object{"rate": c.Rate()}
}

func nodeName(id raft.NodeID) string { return "balsa@" + strconv.Itoa(int(id)) }
