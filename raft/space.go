package raft

import (
	"slices"

	"balsa/internal/wire"
)

// Space is how much may still be written to a node's disk. With each level fewer kinds of entries
// are accepted. The last ones are those that help to free space.
type Space uint8

const (
	// SpaceAmple is enough for everything.
	SpaceAmple Space = iota
	// SpaceLow is too little for records from producers. Entries that are already in the leader's
	// log, transaction markers and dead letters are still accepted, because records can only be
	// deleted after them.
	SpaceLow
	// SpaceScarce is too little for dead letters, too.
	SpaceScarce
	// SpaceCritical leaves space for internal entries only. Followers accept no records from their
	// leader, and share groups receive none. But their members can acknowledge, log starts can
	// move, and elections and membership changes work.
	SpaceCritical
)

func (s Space) String() string {
	switch s {
	case SpaceAmple:
		return "ample"
	case SpaceLow:
		return "low"
	case SpaceScarce:
		return "scarce"
	default:
		return "critical"
	}
}

// Space returns how much the group's leader may write: the Space that a majority of the voters has,
// the leader included. A follower without space refuses an entry and all after it, even entries
// that would free space. So a leader must not propose an entry for which too few voters have space.
//
// As soon as one voter reports that its space is low, a voter that cannot be reached counts as
// having none.
func (g *Group) Space() Space {
	h := g.host
	own := h.space()
	if own == SpaceCritical || h.lowPeers.Load() == 0 {
		return own
	}
	voters := g.Voters()
	needed := len(voters)/2 + 1
	spaces := make([]Space, 0, len(voters))
	little := false
	for _, n := range voters {
		if n == h.node {
			needed--
			continue
		}
		s := SpaceCritical
		if h.Alive(n) {
			s = Space(h.peer(n).beats.space.Load())
			little = little || s > SpaceAmple
		}
		spaces = append(spaces, s)
	}
	if !little || needed == 0 {
		return own
	}
	slices.Sort(spaces)
	return max(own, spaces[needed-1])
}

// FullDisks returns the voters whose space is low. If Space is not ample, they are the reason.
func (g *Group) FullDisks() []NodeID {
	return slices.DeleteFunc(slices.Sorted(slices.Values(g.Voters())), func(n NodeID) bool {
		if n == g.host.node {
			return g.host.space() == SpaceAmple
		}
		p := g.host.peer(n)
		return p == nil || Space(p.beats.space.Load()) == SpaceAmple
	})
}

// useReserve reports whether a follower must store this group's entries although its space is low.
// That is so while the leader accepts no records from producers: the remaining entries are few, and
// needed to free space. Otherwise enough other voters have space, and the follower saves its own
// for groups that it leads.
func (h *Host) useReserve(id GroupID) bool {
	if h.space() == SpaceAmple && h.lowPeers.Load() == 0 {
		return false
	}
	g := h.lookup(id)
	return g != nil && g.Space() > SpaceAmple
}

// setSpace records the Space that the peer reported.
func (h *heartbeats) setSpace(s Space) {
	was := Space(h.space.Swap(uint32(s)))
	switch {
	case was == SpaceAmple && s > SpaceAmple:
		h.peer.host.lowPeers.Add(1)
	case was > SpaceAmple && s == SpaceAmple:
		h.peer.host.lowPeers.Add(-1)
	}
}

// nodeStatus is what a node reports about itself with its answers to heartbeats.
type nodeStatus struct {
	draining, withdrawn bool
	space               Space
}

func (h *Host) status() nodeStatus {
	if h.withdrawn.Load() && !h.held.Load() { // without h.space, which may touch the disk
		return nodeStatus{draining: true, withdrawn: true}
	}
	return nodeStatus{draining: h.draining.Load(), space: h.space()}
}

// Fields implements wire.Message: one byte. The lowest bit is draining, the highest is withdrawn, and
// the others are the space.
func (s *nodeStatus) Fields(f *wire.Fields) {
	const draining, withdrawn = 0x01, 0x80
	v := byte(s.space) << 1
	if s.draining {
		v |= draining
	}
	if s.withdrawn {
		v |= withdrawn
	}
	if wire.Byte(f, &v); f.Reading() {
		s.draining, s.withdrawn = v&draining != 0, v&withdrawn != 0
		s.space = min(Space((v&^withdrawn)>>1), SpaceCritical)
	}
}
