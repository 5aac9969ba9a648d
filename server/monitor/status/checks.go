package status

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/dustin/go-humanize"

	"balsa/internal/memory"
	"balsa/protocol/rules/nodestate"
	"balsa/raft"
	"balsa/server/amqp/management"
	"balsa/server/monitor/admin"
	"balsa/server/node/nodes"
)

// Checks returns the state of this node for probes.
func (n *Node) Checks() []admin.Check {
	if disk := n.diskCondition(); disk.Broken() { // the other checks would only show its effects
		reason := "it " + disk.Predicate() + ": " + disk.Remedy()
		return []admin.Check{{Name: "disk", Status: admin.Failed, Reason: reason}}
	}
	return []admin.Check{n.checkServing(), n.checkMetadata(), n.checkPartitions(), n.checkReplicas(), n.checkDisk()}
}

// servesClients reports whether none of the checks fails.
func (n *Node) servesClients() bool {
	return !n.diskCondition().Broken() && n.checkServing().Status == admin.OK && n.checkMetadata().Status == admin.OK
}

func (n *Node) checkServing() admin.Check {
	c := admin.Check{Name: "clients", Reason: "served at " + n.config.Addr}
	switch {
	case n.config.Nodes.Stage(n.id) == nodes.Stopping:
		c.Status, c.Reason = admin.Failed, "the node is stopping"
	case n.config.Nodes.Stage(n.id) == nodes.Starting, n.config.Host.Refusal() != nil:
		c.Status, c.Reason = admin.Failed, n.config.Unavailable()
	}
	return c
}

func (n *Node) checkMetadata() admin.Check {
	leader := n.config.Leaders.Controller()
	if leader == raft.NoNode || n.config.Nodes.Isolated() {
		remedy := "start a majority of the nodes, or mend the network"
		if disk := n.diskCondition(); disk.AffectsNode() {
			remedy = "its disk " + disk.Predicate() + "; if that is not the cause, " + remedy
		}
		reason := "this node hears no leader of the cluster's metadata: " + remedy
		return admin.Check{Name: "metadata", Status: admin.Failed, Reason: reason}
	}
	return admin.Check{Name: "metadata", Reason: fmt.Sprintf("node %d leads it", leader)}
}

// checkPartitions only warns: clients can still use the other partitions, and another node could
// not help them with these.
func (n *Node) checkPartitions() admin.Check {
	all, leaderless := 0, 0
	for id := range n.config.Replicas.Assigned() {
		all++
		if !n.config.Leaders.HasLeader(id) {
			leaderless++
		}
	}
	c := admin.Check{Name: "partitions", Reason: fmt.Sprintf("all %d of this node have a leader", all)}
	if leaderless > 0 {
		c.Status, c.Reason = admin.Warning, fmt.Sprintf("%d of %d on this node have no leader: `balsa cluster status` names them", leaderless, all)
	}
	return c
}

// checkReplicas warns while replicas of this node are behind their leaders. Clients are served
// meanwhile, but no other node should stop.
func (n *Node) checkReplicas() admin.Check {
	behind, leaders := 0, n.config.Leaders
	for id := range n.config.Replicas.Assigned() {
		follows := leaders.HasLeader(id) && leaders.Leader(id.Topic, id.Partition).Leader != n.id
		if follows && !leaders.InSync(n.id, id.Topic, id.Partition) {
			behind++
		}
	}
	if behind > 0 {
		return admin.Check{Name: "replicas", Status: admin.Warning, Reason: fmt.Sprintf("%d on this node have not caught up with their leaders", behind)}
	}
	return admin.Check{Name: "replicas", Reason: "none on this node is behind its leader"}
}

func (n *Node) checkDisk() admin.Check {
	_, usable, err := n.config.Disk.ForClients()
	switch disk := n.diskCondition(); {
	case err != nil:
		return admin.Check{Name: "disk", Status: admin.Warning, Reason: fmt.Sprintf("cannot read the free space: %v", err)}
	case usable == 0:
		return admin.Check{Name: "disk", Status: admin.Warning, Reason: "full: producers are refused until space is free"}
	case disk != nodestate.Healthy:
		return admin.Check{Name: "disk", Status: admin.Warning, Reason: "it " + disk.Predicate()}
	}
	return admin.Check{Name: "disk", Reason: humanize.IBytes(uint64(usable)) + " free for clients"}
}

// Managed returns the state of this node for RabbitMQ's management API.
func (n *Node) Managed() management.Node {
	address, _ := netip.ParseAddrPort(n.config.AMQPAddr)
	m := management.Node{UptimeMillis: time.Since(n.started).Milliseconds(), AMQPPort: int32(address.Port())}
	m.Memory = memory.Used()
	if serving := n.checkServing(); serving.Status != admin.OK {
		m.Fault = serving.Reason
	}
	_, usable, err := n.config.Disk.ForClients()
	switch m.DiskFree = usable; {
	case err != nil:
		m.DiskFree, m.Alarm = -1, fmt.Sprintf("cannot read the free space of the disk: %v", err)
	case usable == 0:
		m.Alarm = "the disk is full: publishers wait until space is free"
	case n.diskCondition().Broken():
		m.Alarm = "the disk " + n.diskCondition().Predicate()
	}
	return m
}
