package amqpserver

import (
	"fmt"

	"balsa/internal/rules/queueing"
	"balsa/internal/rules/routing"
	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/peer"
)

// mayNotRenew says whether a process lives and may be of release 0.5. That release renews no lease for
// exclusive queues and consumers of streams, so its lease counts only once the node is silent.
func (w *sweeper) mayNotRenew(image *cluster.Image, p routing.Process) bool {
	node := raft.NodeID(p.Node)
	return image.Feature(cluster.FeatureQueue) < queueing.SourcesLevel &&
		image.Brokers[node].Incarnation == p.Incarnation && w.alive(node)
}

// read05 reads the readings of release 0.5, which have more counts, and name queues and streams alike.
func (r *readings) read05(f *peer.Fields, version uint8) {
	if version != 1 {
		(*wire.Fields)(f).Fail(fmt.Errorf("unknown version %d of readings", version))
		return
	}
	const acknowledged05 = 5
	var rows []struct{}
	var counts [7]routing.Count
	readCounts := func() {
		for i := range counts {
			counts[i].Fields((*wire.Fields)(f))
		}
	}
	r.exchanges, r.topics05 = map[routing.Name]reading{}, map[string]reading{}
	peer.List(f, &rows, 2*uint64(len(counts)), func(*struct{}) {
		var n routing.Name
		f.Str(&n.VHost)
		f.Str(&n.Name)
		readCounts()
		r.exchanges[n] = reading(counts[:])
	})
	peer.List(f, &rows, 2*uint64(len(counts)), func(*struct{}) {
		var topic string
		f.Str(&topic)
		peer.Uint(f, new(uint32))
		readCounts()
		r.topics05[topic] = reading{delivered: counts[delivered], acknowledged: counts[acknowledged05]}
	})
}

// streams05 returns the counts of read05 by the ids of their topics.
func (r *readings) streams05(image *cluster.Image) map[cluster.TopicID]reading {
	byID := map[cluster.TopicID]reading{}
	for name, counts := range r.topics05 {
		if t := image.TopicsByName[name]; t != nil {
			byID[t.ID] = counts
		}
	}
	return byID
}
