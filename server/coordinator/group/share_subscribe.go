package group

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	kafka "balsa/protocol"
	"balsa/protocol/tagged"
)

// subscribeOnly answers a heartbeat with tagged.SubscribeOnly: it creates the group's share partitions
// in a topic, and adds no member. It returns false if the group has members or knows the topic. The
// heartbeat then joins as any other.
func (l *Leader) subscribeOnly(b shareCall) bool {
	req := b.req
	if req.MemberEpoch != 0 || len(req.SubscribedTopicNames) != 1 ||
		!kafka.HasTag(&req.UnknownTags, tagged.SubscribeOnly) {
		return false
	}
	topic, partitions, ok := l.env.Topics().ByName(req.SubscribedTopicNames[0])
	if !ok {
		// The topic is very new, and the client will ask again. Or it is deleted, and a new group would stay.
		b.reply(kmsg.NewPtrShareGroupHeartbeatResponse())
		return true
	}
	c, refused := l.shareGroupToAlter(b.now, req.GroupID)
	if refused != nil || c.group.knownPartitions(topic) > 0 {
		return false
	}
	g, task := c.group, &ShareTask{Kind: InitializeShare}
	for partition := range partitions {
		task.Partitions = append(task.Partitions, SharePartition{topic, partition})
	}
	l.shares[g.id], g.initializing = g, b.now
	c.addPartitions(map[topicID]int32{topic: partitions})
	l.runAwaitedTask(c, task, func(errs []*kerr.Error, err *kerr.Error) {
		resp := kmsg.NewPtrShareGroupHeartbeatResponse()
		if err != nil {
			resp = refuse(err, "%s", err.Description).shareResponse()
		} else if cmp.Or(errs...) == nil {
			resp.UnknownTags.Set(tagged.SubscribeOnly, nil)
		}
		b.reply(resp)
	})
	return true
}

// awaitedTask is a request that waits for a task which creates share partitions.
type awaitedTask struct {
	fail func(*kerr.Error)
}

// runAwaitedTask commits a change, runs a task that creates share partitions, and commits its result.
// done gets an error or nil for each partition, or else an error for all.
func (l *Leader) runAwaitedTask(c *shareChange, t *ShareTask, done func(errs []*kerr.Error, err *kerr.Error)) {
	g, a := c.group, &awaitedTask{fail: func(err *kerr.Error) { done(nil, err) }}
	g.reserve(t.Partitions)
	l.commit(g.id, c.records, func(err *kerr.Error) {
		switch {
		case err == nil && l.closed != nil:
			err = l.closed
		case err == nil && l.shares[g.id] != g:
			err = kerr.GroupIDNotFound
		}
		if err != nil {
			a.fail(err)
			return
		}
		l.parked[a] = struct{}{}
		l.startTask(g, t, func(now time.Time, errs []*kerr.Error) {
			delete(l.parked, a)
			if l.shares[g.id] != g {
				a.fail(kerr.GroupIDNotFound)
				return
			}
			l.partitionsInitialized(g, now, t, errs).commit(func(err *kerr.Error) { done(errs, err) })
		})
	})
}
