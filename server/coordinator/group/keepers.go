package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Keeper is the user of a member. The subscription of a consumer makes a queue keep its records
// only if such a user allows it. Keepers are compared with ==. Safe for concurrent use.
type Keeper interface {
	// MayKeep says whether the user may make a queue keep its records now.
	MayKeep(topic string) bool
}

// maxKeepers bounds the remembered users of one group. A forgotten one is back with its next
// heartbeat.
const maxKeepers = 64

// memberGroup returns the group of a request by which a consumer joins or stays, or "" for other
// requests.
func memberGroup(request kmsg.Request) string {
	switch req := request.(type) {
	case *kmsg.JoinGroupRequest:
		return req.Group
	case *kmsg.HeartbeatRequest:
		return req.Group
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return req.Group
	case *kmsg.StreamsGroupHeartbeatRequest:
		return req.Group
	}
	return ""
}

// hasConsumers says whether a group that is not a share group has members.
func (l *Leader) hasConsumers(group string) bool {
	if g := l.epochGroup(group); g != nil {
		return g.memberCount() > 0
	}
	g := l.classics[group]
	return g != nil && len(g.members) > 0
}

// forgetKeepers forgets the users of a group whose members have all left.
func (l *Leader) forgetKeepers(group string) {
	if !l.hasConsumers(group) {
		delete(l.keepers, group)
	}
}

// addKeeper remembers the user of a group's member.
func (l *Leader) addKeeper(group string, k Keeper) {
	if known := l.keepers[group]; l.hasConsumers(group) && !slices.Contains(known, k) {
		l.keepers[group] = append(known[max(0, len(known)+1-maxKeepers):], k)
	}
}

// membersMayKeep says whether the members of a group may make a queue keep its records. A new
// leader knows no users until the first heartbeat, and keeps the records meanwhile.
func (l *Leader) membersMayKeep(group, topic string) bool {
	known := l.keepers[group]
	return len(known) == 0 || slices.ContainsFunc(known, func(k Keeper) bool { return k.MayKeep(topic) })
}
