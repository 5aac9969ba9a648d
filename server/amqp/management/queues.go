package management

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	amqpwire "balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/amqp"
	"balsa/server/metadata"
	"balsa/server/queue/flow"
	"balsa/server/stats/queuestate"
)

// queue is a queue or a stream.
type queue struct {
	routing.Name

	topic    *metadata.Topic
	declared *routing.Queue // nil: another front end has created it
	stream   bool

	// measure sets these.
	queuestate.Queue
	counted bool // Counts are known
}

func (r *request) newQueue(name routing.Name, t *metadata.Topic) *queue {
	return &queue{Name: name, topic: t, declared: r.state.Queue(t.Name), stream: !r.Resolver.IsQueue(r.image, t.Name)}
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
func (r *request) visibleQueues() []*queue { return r.queuesNamed(r.visibleNames()) }

func (r *request) queuesNamed(names []routing.Name) []*queue {
	all := make([]*queue, len(names))
	for i, name := range names {
		all[i] = r.newQueue(name, r.image.Topic(name.Topic()))
	}
	return all
}

// visibleName returns the name of a topic, if it is one of visibleQueues.
func (r *request) visibleName(topic string) (_ routing.Name, visible bool) {
	listed := r.state.Queue(topic) != nil || r.Resolver.IsQueue(r.image, topic)
	for range r.state.BindingsTo(topic) {
		listed = true
		break
	}
	name, ok := nameOf(r.state.Topology, topic)
	return name, listed && ok && r.inVHost(name.VHost) && r.sees(name)
}

func compareNames(a, b routing.Name) int {
	return cmp.Or(cmp.Compare(a.VHost, b.VHost), cmp.Compare(a.Name, b.Name))
}

// measure asks the leaders of some queues. It asks all nodes only for the deliveries of streams, or if the
// caller wants their traffic.
func (r *request) measure(queues []*queue, wantsTraffic bool) (traffic amqp.Traffic) {
	topics := make([]*metadata.Topic, len(queues))
	for i, q := range queues {
		topics[i], wantsTraffic = q.topic, wantsTraffic || q.stream
	}
	var asking sync.WaitGroup
	if wantsTraffic {
		asking.Go(func() { traffic = r.Traffic(r.ctx) })
	}
	states := r.States.Ask(r.ctx, r.image, queuestate.Options{Rights: r.rights}, topics...)
	asking.Wait()
	for i, q := range queues {
		if q.Queue, q.counted = states[i], states[i].Known; q.stream {
			q.Counts, q.counted = traffic.Streams[q.topic.ID], len(traffic.Silent) == 0
		}
	}
	return traffic
}

func addLength(row object, ready, unacked int64) {
	row["messages"], row["messages_ready"], row["messages_unacknowledged"] = ready+unacked, ready, unacked
}

// group returns the group on which a user needs a right to see the numbers of a queue.
func (q *queue) group() string { return cmp.Or(q.Group, q.topic.Name) }

// mayCount says whether the user may know the length of a queue, which is that of its group.
func (r *request) mayCount(q *queue) bool {
	return q.stream || r.rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, q.group())
}

// requireLength refuses an answer without the length and the rates of a queue. KEDA would take the queue
// for idle, and stop its workers.
func (r *request) requireLength(q *queue) *refusal {
	if !q.Known {
		return unavailable("the length of %s is not known, because no leader of it answers: "+
			"see `balsa cluster status`", q.AsQueue())
	}
	if !r.mayCount(q) {
		return r.require(kmsg.ACLResourceTypeGroup, q.group())
	}
	return nil
}

func (r *request) queue() (any, *refusal) {
	name := r.name("queue")
	if refused := r.require(kmsg.ACLResourceTypeTopic, name.Topic()); refused != nil {
		return nil, refused
	}
	t := r.image.Topic(name.Topic())
	if t == nil {
		return nil, errNotFound
	}
	q := r.newQueue(name, t)
	r.measure([]*queue{q}, false)
	if refused := r.requireLength(q); refused != nil {
		return nil, refused
	}
	row := r.describeQueue(q)
	if details := r.nameSoleConsumers([]*queue{q}, []object{row}); details != nil {
		row["consumer_details"] = details
	}
	return r.single(row)
}

func (r *request) queues() (any, *refusal) {
	l, refused := parseListing(r.query)
	if refused != nil {
		return nil, refused
	}
	all := r.visibleNames()
	names, refused := filter(l, all, func(n routing.Name) string { return n.Name })
	if refused != nil {
		return nil, refused
	}
	filtered := len(names)
	// Another order than that of the names needs the numbers of all queues.
	inOrder := l.sort == nil || slices.Equal(l.sort, []string{"name"}) && inOneVHost(names)
	if inOrder {
		names = pageOf(l, names)
	}
	kept := r.queuesNamed(names)
	r.measure(kept, false)
	rows := make([]object, len(kept))
	for i, q := range kept {
		if l.name != "" { // an autoscaler adds them up
			if refused := r.requireLength(q); refused != nil {
				return nil, refused
			}
		}
		rows[i] = r.describeQueue(q)
	}
	r.nameSoleConsumers(kept, rows)
	if inOrder {
		return l.answerPage(rows, filtered, len(all)), nil
	}
	return l.answer(rows, len(all)), nil
}

// inOneVHost says whether sorted names have the same virtual host.
func inOneVHost(names []routing.Name) bool {
	return len(names) == 0 || names[0].VHost == names[len(names)-1].VHost
}

func (r *request) describeQueue(q *queue) object {
	row := object{
		"name": q.Name.Name, "vhost": q.VHost, "type": "classic", "durable": true, "auto_delete": false,
		"exclusive": q.declared.IsExclusive(), "arguments": amqpwire.Table{}, "state": "running",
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
	if !q.Known {
		row["state"] = "down"
	} else if len(q.topic.Partitions) == 1 {
		row["node"] = nodeName(q.Leader)
	}
	if !r.mayCount(q) {
		return row
	}
	stats := object{}
	if q.Known {
		addLength(row, q.Ready, q.InFlight)
	}
	if q.Known {
		addCount(stats, "publish", q.Published)
	}
	if q.counted {
		addDeliveries(stats, &q.Counts)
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

func addDeliveries(stats object, c *flow.Counts) {
	addCount(stats, "deliver", c[flow.Delivered])
	addCount(stats, "deliver_no_ack", c[flow.DeliveredNoAck])
	addCount(stats, "get", c[flow.Got])
	addCount(stats, "get_no_ack", c[flow.GotNoAck])
	addCount(stats, "deliver_get", c.Deliveries())
	addCount(stats, "redeliver", c[flow.Redelivered])
	addCount(stats, "ack", c[flow.Acknowledged])
}

func addCount(stats object, name string, c routing.Count) {
	stats[name], stats[name+"_details"] = c.Total, object{"rate": c.Rate()}
}

func nodeName(id raft.NodeID) string { return "balsa@" + strconv.Itoa(int(id)) }
