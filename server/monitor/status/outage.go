package status

import (
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/nodestate"
	"balsa/raft"
)

// Outage returns the state of the nodes, and the number of partitions without a leader by topic.
func (n *Node) Outage() (operator.Outage, map[string]int) {
	o := operator.Outage{
		Node: int32(n.id), Isolated: n.config.Nodes.Isolated(),
		NoController: n.config.Leaders.Controller() == raft.NoNode,
		DiskFull:     n.config.Disk.WasFull(), States: map[int32]nodestate.State{},
	}
	for _, broker := range n.image().SortedBrokers() {
		o.States[int32(broker.ID)] = n.config.Leaders.State(broker.ID).Public()
		if !n.config.Nodes.Alive(broker.ID) {
			o.Down = append(o.Down, int32(broker.ID))
		}
	}
	return o, n.leaderless()
}
