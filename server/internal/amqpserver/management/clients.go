package management

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
)

// visibleConnections returns the user's own connections, or all if it may describe the cluster.
func (r *request) visibleConnections(of report) []connection {
	all := r.rights.MayCluster(kmsg.ACLOperationDescribe)
	return slices.DeleteFunc(slices.Clone(of.connections), func(c connection) bool {
		return !r.inVHost(c.vhost) || !all && c.user != r.caller.Principal.Name
	})
}

// listClients lists rows of the connections of the nodes that answer, as RabbitMQ does.
func (r *request) listClients(rowsOf func(connection, raft.NodeID) []object) (any, *refusal) {
	var rows []object
	reports := r.takeCensus(question{connections: true}, false).reports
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
				rows = append(rows, object{
					"consumer_tag": consumer.Tag, "queue": object{"name": name.Name, "vhost": name.VHost},
					"channel_details": object{"connection_name": c.nameAt(node), "user": c.user},
				})
			}
		}
		return rows
	})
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
