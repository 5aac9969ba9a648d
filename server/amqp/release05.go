package amqp

import (
	"context"
	"fmt"
	"time"

	"balsa/internal/wire"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/stats/queuestate"
)

// mayNotRenew says whether a process lives and may be of release 0.5. That release renews no lease for
// exclusive queues and consumers of streams, so its lease counts only once the node is silent.
func (w *sweeper) mayNotRenew(image *metadata.Image, p routing.Process) bool {
	node := raft.NodeID(p.Node)
	return image.Feature(metadata.FeatureQueue) < queueing.SourcesLevel &&
		image.Brokers[node].Incarnation == p.Incarnation && w.alive(node)
}

// readings05 are the counts of queues and streams, by topic.
type readings05 map[string]reading

// read05 reads the readings of release 0.5, which have more counts, and name queues and streams alike.
func (r *readings) read05(f *wire.Fields, version uint8) {
	if version != 1 {
		f.Fail(fmt.Errorf("unknown version %d of readings", version))
		return
	}
	const acknowledged05 = 5
	var rows []struct{}
	var counts [7]routing.Count
	readCounts := func() {
		for i := range counts {
			counts[i].Fields(f)
		}
	}
	r.exchanges, r.topics05 = map[routing.Name]reading{}, readings05{}
	wire.List(f, &rows, 2*uint64(len(counts)), func(*struct{}) {
		var n routing.Name
		f.Str(&n.VHost)
		f.Str(&n.Name)
		readCounts()
		r.exchanges[n] = reading(counts[:])
	})
	wire.List(f, &rows, 2*uint64(len(counts)), func(*struct{}) {
		var topic string
		f.Str(&topic)
		wire.Uint(f, new(uint32))
		readCounts()
		r.topics05[topic] = reading{delivered: counts[delivered], acknowledged: counts[acknowledged05]}
	})
}

// streams05 returns the counts of read05 by the ids of their topics.
func (r *readings) streams05(image *metadata.Image) map[metadata.TopicID]reading {
	byID := map[metadata.TopicID]reading{}
	for name, counts := range r.topics05 {
		if t := image.TopicsByName[name]; t != nil {
			byID[t.ID] = counts
		}
	}
	return byID
}

// A controller of release 0.5 deletes a queue with x-expires unless a use is stored in time. It asks no
// leader, so it has no proof. While it controls, this node therefore stores a use for all such queues.

// controller05 has the time at which the next use of each queue is stored, by topic.
type controller05 map[string]time.Time

func storeUse(q *routing.Queue) routing.Operation {
	return routing.Operation{Verb: routing.Use, Entry: q}
}

// keepQueues stores the uses that are due, if the controller runs release 0.5.
func (o *controller05) keepQueues(ctx context.Context, s *Server, image *metadata.Image) {
	before, now := *o, time.Now()
	if *o = nil; image.Feature(metadata.FeatureQueue) >= queueing.SourcesLevel ||
		!queuestate.IsOldRelease(image, s.sendRenewal(ctx, "")) {
		return
	}
	*o = controller05{}
	var ops []routing.Operation
	for q := range image.Routing.Queues() {
		if q.Expires() == 0 || image.Routing.InUse(q.Name.Topic()) {
			continue
		}
		next := before[q.Name.Topic()]
		if !now.Before(next) {
			ops, next = append(ops, storeUse(q)), now.Add(min(q.Expires()/4, time.Minute))
		}
		(*o)[q.Name.Topic()] = next
	}
	if len(ops) > 0 && s.do(nil, ops...) != nil {
		*o = nil // the next round tries again
	}
}
