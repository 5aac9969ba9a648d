package amqpserver

import (
	"context"
	"time"

	"balsa/internal/rules/queueing"
	"balsa/internal/rules/routing"
	"balsa/server/cluster"
	"balsa/server/internal/queuestate"
)

// A controller of release 0.5 deletes a queue with x-expires unless a use is stored in time. It asks no
// leader, so it has no proof. While it controls, this node therefore stores a use for all such queues.

// oldController has the time at which the next use of each queue is stored, by topic.
type oldController map[string]time.Time

func storeUse(q *routing.Queue) routing.Operation {
	return routing.Operation{Verb: routing.Use, Entry: q}
}

// keepQueues stores the uses that are due, if the controller runs release 0.5.
func (o *oldController) keepQueues(ctx context.Context, s *Server, image *cluster.Image) {
	before, now := *o, time.Now()
	if *o = nil; image.Feature(cluster.FeatureQueue) >= queueing.SourcesLevel ||
		!queuestate.IsOldRelease(image, s.sendRenewal(ctx, "")) {
		return
	}
	*o = oldController{}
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
