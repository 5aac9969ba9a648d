package management

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/amqp"
)

// seesConnection says whether a connection is the user's own, or the user may describe the cluster.
func (r *request) seesConnection(c connection) bool {
	return r.inVHost(c.vhost) && (c.user == r.caller.Principal.Name || r.rights.MayCluster(kmsg.ACLOperationDescribe))
}

func (r *request) visibleConnections(of report) []connection {
	return slices.DeleteFunc(slices.Clone(of.connections), func(c connection) bool { return !r.seesConnection(c) })
}

// listClients lists rows of the connections of the nodes that answer, as RabbitMQ does.
func (r *request) listClients(rowsOf func(connection, raft.NodeID) []object) (any, *refusal) {
	var rows []object
	reports := r.takeCensus(r.allNodes(), true).reports
	for _, node := range slices.Sorted(maps.Keys(reports)) {
		if !reports[node].trusts {
			return nil, unavailable("node %d tells its clients only with peer-tls: required", node)
		}
		visible := r.visibleConnections(reports[node])
		slices.SortFunc(visible, func(a, b connection) int { return cmp.Compare(a.address, b.address) })
		for _, c := range visible {
			rows = append(rows, rowsOf(c, node)...)
		}
	}
	return r.list(rows)
}

func (r *request) connections() (any, *refusal) {
	return r.listClients(func(c connection, node raft.NodeID) []object { return []object{describeConnection(c, node)} })
}

func (r *request) consumers() (any, *refusal) {
	return r.listClients(func(c connection, node raft.NodeID) (rows []object) {
		for _, consumer := range c.consumers {
			if name, ok := nameOf(r.state.Topology, consumer.Topic); ok && r.sees(name) {
				rows = append(rows, r.describeConsumer(name, consumer, c, node))
			}
		}
		return rows
	})
}

func (r *request) describeConsumer(
	queue routing.Name, c amqp.Consumer, conn connection, node raft.NodeID,
) object {
	row := object{
		"consumer_tag": c.Tag, "queue": object{"name": queue.Name, "vhost": queue.VHost},
		"channel_details": object{"connection_name": conn.nameAt(node), "user": conn.user},
	}
	sole := r.soleConsumer(c.Topic)
	switch isSole := isEntryOf(sole, c, node); {
	case !r.state.Queue(c.Topic).SingleActive():
		row["active"], row["activity_status"], row["exclusive"] = true, "up", isSole
	case isSole:
		row["active"], row["activity_status"], row["exclusive"] = true, "single_active", false
	default:
		row["active"], row["activity_status"], row["exclusive"] = false, "waiting", false
	}
	return row
}

// soleConsumer returns the consumer that has a queue to itself, or nil. It remembers its results, because
// each visits all consumers of the queue.
func (r *request) soleConsumer(topic string) *routing.Consumer {
	sole, known := r.soles[topic]
	if !known && r.state.Reserved(topic) {
		sole = r.state.Oldest(topic)
		r.soles[topic] = sole
	}
	return sole
}

func isEntryOf(entry *routing.Consumer, c amqp.Consumer, node raft.NodeID) bool {
	return entry != nil && entry.ID.Number == c.Number && entry.ID.Process.Node == int32(node)
}

// nameSoleConsumers adds the tags of single active and exclusive consumers to the rows of some queues. It
// returns the consumers of those queues that the user may see. It asks only the nodes of these consumers.
func (r *request) nameSoleConsumers(queues []*queue, rows []object) (details []object) {
	at, nodes := map[string]int{}, map[raft.NodeID]bool{}
	for i, q := range queues {
		if r.soleConsumer(q.topic.Name) == nil {
			continue
		}
		at[q.topic.Name] = i
		for c := range r.state.ConsumersOf(q.topic.Name) {
			nodes[raft.NodeID(c.ID.Process.Node)] = true
		}
	}
	if len(at) == 0 {
		return nil
	}
	reports := r.takeCensus(slices.Collect(maps.Keys(nodes)), true).reports
	for _, node := range slices.Sorted(maps.Keys(reports)) {
		for _, conn := range reports[node].connections {
			for _, c := range conn.consumers {
				i, wanted := at[c.Topic]
				if !wanted {
					continue
				}
				if sole := r.soleConsumer(c.Topic); isEntryOf(sole, c, node) && sole.Exclusive {
					rows[i]["exclusive_consumer_tag"] = c.Tag
				} else if isEntryOf(sole, c, node) {
					rows[i]["single_active_consumer_tag"] = c.Tag
				}
				if r.seesConnection(conn) {
					details = append(details, r.describeConsumer(queues[i].Name, c, conn, node))
				}
			}
		}
	}
	return details
}

func (c connection) nameAt(node raft.NodeID) string { return c.address + " -> " + nodeName(node) }

func describeConnection(c connection, node raft.NodeID) object {
	host, port, _ := net.SplitHostPort(c.address)
	number, _ := strconv.ParseInt(port, 10, 32)
	properties := object{"product": c.product}
	row := object{
		"name": c.nameAt(node), "node": nodeName(node), "vhost": c.vhost, "user": c.user,
		"peer_host": host, "peer_port": number, "protocol": "AMQP 0-9-1", "type": "network", "state": "running",
		"channels": c.channels, "connected_at": c.sinceMillis, "client_properties": properties,
	}
	if c.name != "" {
		row["user_provided_name"], properties["connection_name"] = c.name, c.name
	}
	if c.blocked {
		row["state"] = "blocked"
	}
	return row
}
