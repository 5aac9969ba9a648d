package management

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/rules/routing"
	"balsa/server/internal/amqpserver"
)

// totals sums up some queues and exchanges. A sum is left out if a part of it is not known.
func (r *request) totals(c *census, queues []*queue, exchanges []routing.Name) (lengths, stats object) {
	lengths, stats = object{}, object{}
	sum, complete := length{}, true
	var deliveries []amqpserver.QueueCounts
	for _, q := range queues {
		if !r.mayCount(q) {
			return lengths, stats
		}
		n, known := c.lengthOf(q)
		sum.ready, sum.unacked, complete = sum.ready+n.ready, sum.unacked+n.unacked, complete && known
		deliveries = append(deliveries, c.traffic.Queues[q.topic.Name])
	}
	if complete {
		sum.addTo(lengths)
	}
	if len(c.traffic.Silent) > 0 {
		return lengths, stats
	}
	var in, returned, dropped routing.Count
	for _, name := range exchanges {
		e := c.traffic.Of(name)
		in, returned, dropped = in.Plus(e.In), returned.Plus(e.Returned), dropped.Plus(e.Dropped)
	}
	addCount(stats, "publish", in)
	addCount(stats, "return_unroutable", returned)
	addCount(stats, "drop_unroutable", dropped)
	addDeliveries(stats, deliveries...)
	return lengths, stats
}

// overview has no rabbitmq_version: with it, clients would count on the whole API.
func (r *request) overview() (any, *refusal) {
	queues := r.visibleQueues()
	exchanges := r.visibleExchanges(r.visibleVHosts(queues))
	c := r.takeCensus(question{topics: topicsOf(queues), connections: true}, true)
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
	if c.knowsConnections() {
		counts["connections"], counts["channels"] = connections, channels
	}
	lengths, stats := r.totals(c, queues, exchanges)
	return r.single(object{
		"product_name": "balsa", "product_version": r.Version(), "cluster_name": r.image.ClusterID,
		"node": nodeName(r.Peers.Node()), "rates_mode": "basic", "disable_stats": false, "listeners": listeners,
		"object_totals": counts, "queue_totals": lengths, "message_stats": stats,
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
	vhosts, c := r.visibleVHosts(all), r.takeCensus(question{topics: topicsOf(all)}, true)
	queues, exchanges := map[string][]*queue{}, map[string][]routing.Name{}
	for _, q := range all {
		queues[q.VHost] = append(queues[q.VHost], q)
	}
	for _, name := range r.visibleExchanges(vhosts) {
		exchanges[name.VHost] = append(exchanges[name.VHost], name)
	}
	for _, vhost := range vhosts {
		row, stats := r.totals(c, queues[vhost], exchanges[vhost])
		row["name"], row["message_stats"], row["tracing"] = vhost, stats, false
		rows = append(rows, row)
	}
	return rows
}

func (r *request) describeNodes() (rows []object, _ *refusal) {
	if refused := r.require(kmsg.ACLResourceTypeCluster, ""); refused != nil {
		return nil, refused
	}
	c := r.takeCensus(question{}, false)
	for _, b := range r.image.SortedBrokers() {
		row := object{"name": nodeName(b.ID), "type": "disc", "running": r.Alive(b.ID)} // release 0.4 has no report
		if n, answers := c.reports[b.ID]; answers {
			row["running"], row["uptime"], row["disk_free_alarm"] = true, n.UptimeMillis, n.Alarm != ""
			if n.DiskFree >= 0 {
				row["disk_free"] = n.DiskFree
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

func (r *request) node() (any, *refusal) {
	rows, refused := r.describeNodes()
	for _, row := range rows {
		if row["name"] == r.path["node"] {
			return r.single(row)
		}
	}
	return nil, cmp.Or(refused, errNotFound)
}
