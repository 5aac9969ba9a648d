package history

import (
	"time"

	"balsa/protocol/rules/queueing"
)

// resets tells a reset of a consumer group's offsets from its work. A reset is a commit without a
// member. Consumers that assign their partitions themselves send those too, but they keep doing so.
type resets struct{ streaks expiring[digest, streak] }

// streak is a row of commits without a member.
type streak struct {
	commits int
	reset   time.Time // the last one that counts as a reset
}

const (
	streakPause  = 90 * time.Second // ends a streak
	streakResets = 3                // so many commits at its beginning count as resets
)

// CommittedWithoutMember notes such a commit of a group. n may be nil.
func (n *Node) CommittedWithoutMember(group, user string) {
	if n == nil {
		return
	}
	id := digestOf(group)
	s := n.resets.streaks.get(id)
	if s.commits++; s.commits <= streakResets {
		s.reset = time.Now()
	}
	n.resets.streaks.set(id, user, s, streakPause)
}

// recent reports whether a reset may have taken effect since the last round.
func (r *resets) recent(group digest) bool {
	return time.Since(r.streaks.get(group).reset) < 2*queueing.SampleInterval
}
