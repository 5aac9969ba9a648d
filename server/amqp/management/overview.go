package management

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/routing"
	"balsa/server/amqp"
	"balsa/server/queue/flow"
)

// totals sums up some queues and exchanges. A sum is left out if a part of it is not known.
func (r *request) totals(t amqp.Traffic, queues []*queue, exchanges []routing.Name) (lengths, stats object) {
	lengths, stats = object{}, object{}
	var ready, unacked int64
	var deliveries flow.Counts
	known, counted := true, true
	for _, q := range queues {
		if !r.mayCount(q) {
			return lengths, stats
		}
		ready, unacked, known, counted = ready+q.Ready, unacked+q.InFlight, known && q.Known, counted && q.counted
		deliveries.Add(q.Counts)
	}
	if known {
		addLength(lengths, ready, unacked)
	}
	if counted {
		addDeliveries(stats, &deliveries)
	}
	if len(t.Silent) > 0 {
		return lengths, stats
	}
	var in, returned, dropped routing.Count
	for _, name := range exchanges {
		e := t.Of(name)
		in, returned, dropped = in.Plus(e.In), returned.Plus(e.Returned), dropped.Plus(e.Dropped)
	}
	addCount(stats, "publish", in)
	addCount(stats, "return_unroutable", returned)
	addCount(stats, "drop_unroutable", dropped)
	return lengths, stats
}

// followedVersion is the release of RabbitMQ whose answers balsa follows. Monitors fail without it. Its
// suffix is build metadata, which comparisons of semantic versions ignore.
const followedVersion = "4.2.0+balsa"

func (r *request) overview() (any, *refusal) {
	queues := r.visibleQueues()
	exchanges := r.visibleExchanges(r.visibleVHosts(queues))
	var traffic amqp.Traffic
	var asking sync.WaitGroup
	asking.Go(func() { traffic = r.measure(queues, true) })
	c := r.takeCensus(r.allNodes(), true)
	asking.Wait()
	var consumers, connections, channels int64
	for _, q := range queues {
		consumers += r.countConsumers(q)
	}
	counts, listeners := object{"queues": len(queues), "exchanges": len(exchanges), "consumers": consumers}, []object{}
	for _, node := range slices.Sorted(maps.Keys(c.reports)) {
		if port := c.reports[node].AMQPPort; port != 0 {
			listeners = append(listeners, object{"node": nodeName(node), "protocol": "amqp", "port": port})
		}
		for _, conn := range r.visibleConnections(c.reports[node]) {
			connections, channels = connections+1, channels+conn.channels
		}
	}
	if r.knowsConnections(c) {
		counts["connections"], counts["channels"] = connections, channels
	}
	lengths, stats := r.totals(traffic, queues, exchanges)
	return r.single(object{
		"product_name": "balsa", "product_version": r.Version(), "cluster_name": r.image.ClusterID,
		"node": nodeName(r.Peers.Node()), "rates_mode": "basic", "disable_stats": false, "listeners": listeners,
		"object_totals": counts, "queue_totals": lengths, "message_stats": stats, "rabbitmq_version": followedVersion,
	})
}

func (r *request) clusterName() (any, *refusal) { return object{"name": r.image.ClusterID}, nil }

// whoami has no tags, because ACLs decide what a user sees.
func (r *request) whoami() (any, *refusal) {
	return object{"name": r.caller.Principal.Name, "tags": []string{}}, nil
}

func (r *request) vhosts() (any, *refusal) { return r.list(r.describeVHosts()) }
func (r *request) vhost() (any, *refusal)  { return r.single(r.describeVHosts()[0]) }

func (r *request) describeVHosts() (rows []object) {
	all := r.visibleQueues()
	vhosts, traffic := r.visibleVHosts(all), r.measure(all, true)
	queues, exchanges := map[string][]*queue{}, map[string][]routing.Name{}
	for _, q := range all {
		queues[q.VHost] = append(queues[q.VHost], q)
	}
	for _, name := range r.visibleExchanges(vhosts) {
		exchanges[name.VHost] = append(exchanges[name.VHost], name)
	}
	for _, vhost := range vhosts {
		row, stats := r.totals(traffic, queues[vhost], exchanges[vhost])
		row["name"], row["message_stats"], row["tracing"] = vhost, stats, false
		rows = append(rows, row)
	}
	return rows
}

func (r *request) describeNodes() (rows []object, _ *refusal) {
	if refused := r.require(kmsg.ACLResourceTypeCluster, ""); refused != nil {
		return nil, refused
	}
	c := r.takeCensus(r.allNodes(), false)
	for _, b := range r.image.SortedBrokers() {
		row := object{"name": nodeName(b.ID), "type": "disc", "running": r.Alive(b.ID)}
		if n, answers := c.reports[b.ID]; answers {
			row["running"], row["uptime"], row["disk_free_alarm"] = true, n.UptimeMillis, n.Alarm != ""
			if n.DiskFree >= 0 {
				row["disk_free"] = n.DiskFree
			}
			if n.Memory > 0 {
				row["mem_used"] = n.Memory
			}
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func (r *request) nodes() (any, *refusal) {
	rows, refused := r.describeNodes()
	if refused != nil {
		return nil, refused
	}
	return r.list(rows)
}

func (r *request) findNode() (object, *refusal) {
	rows, refused := r.describeNodes()
	for _, row := range rows {
		if row["name"] == r.path["node"] {
			return row, nil
		}
	}
	return nil, cmp.Or(refused, errNotFound)
}

func (r *request) node() (any, *refusal) {
	row, refused := r.findNode()
	if refused != nil {
		return nil, refused
	}
	return r.single(row)
}

// nodeMemory has only the total. RabbitMQ's other fields are parts of Erlang's runtime.
func (r *request) nodeMemory() (any, *refusal) {
	row, refused := r.findNode()
	if used, known := row["mem_used"]; known {
		return object{"memory": object{"strategy": "allocated", "total": object{"allocated": used}}}, nil
	}
	return object{}, refused
}

// federationLinks is always empty, because balsa has no federation. Telegraf asks for it.
func (r *request) federationLinks() (any, *refusal) { return r.list(nil) }
