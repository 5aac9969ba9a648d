package amqpserver

import (
	"balsa/internal/rules/queueing"
	"balsa/internal/rules/routing"
	"balsa/raft"
	"balsa/server/cluster"
)

// mayNotRenew says whether a process lives and may be of release 0.5. That release renews no lease for
// exclusive queues and consumers of streams, so its lease counts only once the node is silent.
func (w *sweeper) mayNotRenew(image *cluster.Image, p routing.Process) bool {
	node := raft.NodeID(p.Node)
	return image.Feature(cluster.FeatureQueue) < queueing.SourcesLevel &&
		image.Brokers[node].Incarnation == p.Incarnation && w.alive(node)
}
