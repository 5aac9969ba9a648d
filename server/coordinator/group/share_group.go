package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
)

// shareGroup is a share group in the Leader. Its state includes the records that are not committed
// yet.
type shareGroup struct {
	id string
	*shareState
	live map[string]*memberTimers // by member id
	// version is the version of the metadata for which the group's topics were checked; 0 before
	// the first check, and when share partitions have been deleted since.
	version uint64
	// busy counts the requests in progress for each share partition. failed holds the share
	// partitions whose last request failed. They are tried again when retry fires, after
	// retryDelay.
	busy       map[SharePartition]int
	failed     map[SharePartition]bool
	retry      timers.Timer
	retryDelay time.Duration
	// initializing is the time at which the last initialization of new share partitions began.
	initializing time.Time
	deletions    []*shareDeletion
}

// newShareGroup returns a group with the given state, which it takes over. The caller adds the
// group to l.shares.
func (l *Leader) newShareGroup(id string, state *shareState, now time.Time) *shareGroup {
	g := &shareGroup{
		id: id, shareState: state, live: map[string]*memberTimers{}, busy: map[SharePartition]int{},
		failed: map[SharePartition]bool{}, initializing: now,
	}
	g.retry.Fire = func(now time.Time) {
		clear(g.failed)
		l.requestTasks(g)
	}
	for id := range sorted(state.members) {
		l.restartShareSession(g, id, now)
	}
	return g
}

// restartShareSession gives a member its full session timeout again.
func (l *Leader) restartShareSession(g *shareGroup, id string, now time.Time) {
	if g.live[id] == nil {
		g.live[id] = l.newMemberTimers(g.id, id, func(time.Time) {
			c := l.shareChange(g)
			c.remove(id)
			c.commit(func(*kerr.Error) {})
		})
	}
	timeout := l.sessionTimeout(g.id, shareType, l.env.Config.ShareSessionTimeout)
	l.timers.Schedule(&g.live[id].session, now.Add(timeout))
}

// dropShareGroup removes a deleted group from memory.
func (l *Leader) dropShareGroup(g *shareGroup) {
	for id := range g.live {
		l.removeTimers(g.live, id)
	}
	l.timers.Cancel(&g.retry)
	delete(l.shares, g.id)
}

// reads reports whether a member subscribes to a topic.
func (g *shareGroup) reads(topic string) bool {
	for _, m := range g.members {
		if slices.Contains(m.topics, topic) {
			return true
		}
	}
	return false
}

// The states of a share group, with Kafka's names.
const (
	shareEmpty  = "Empty"
	shareStable = "Stable"
)

func (g *shareGroup) stateName() string {
	if len(g.members) == 0 {
		return shareEmpty
	}
	return shareStable
}

// shareChange is one decision about a share group: a list of records, which take effect in the
// Leader at once and are written together.
type shareChange struct {
	leader  *Leader
	group   *shareGroup
	records []record
}

func (l *Leader) shareChange(g *shareGroup) *shareChange { return &shareChange{leader: l, group: g} }

func (c *shareChange) do(r epochRecord[*shareState]) {
	r.applyTo(c.group.shareState)
	c.records = append(c.records, r)
}

// set stores the group's epochs.
func (c *shareChange) set(epoch, targetEpoch int32, topicsHash uint64) {
	c.do(shareGroupStored{c.group.id, epoch, targetEpoch, topicsHash})
}

// remove removes a member. The next heartbeat of another member computes the new assignment.
func (c *shareChange) remove(id string) {
	g := c.group
	c.do(shareMemberRemoved{g.id, id})
	c.leader.removeTimers(g.live, id)
	c.set(g.epoch+1, g.targetEpoch, hashTopics(g.subscribed(), c.leader.env.Topics()))
}

// commit calls done when this change, and every earlier one of the group, is durable. Then it also
// requests the actions on share partitions that the change made necessary.
func (c *shareChange) commit(done func(err *kerr.Error)) {
	c.leader.commit(c.group.id, c.records, func(err *kerr.Error) {
		if err == nil {
			c.leader.requestTasks(c.group)
		}
		done(err)
	})
}
