package group

import (
	"slices"
	"time"

	"balsa/internal/invariant"
	"balsa/internal/timers"
)

// groupState is the state of a classic group (Kafka's ClassicGroupState).
type groupState uint8

const (
	stateEmpty               groupState = iota // no members; may have offsets
	statePreparingRebalance                    // waits for members to join or rejoin
	stateCompletingRebalance                   // waits for the assignment from the group's leader
	stateStable
)

func (s groupState) String() string {
	switch s {
	case stateEmpty:
		return "Empty"
	case statePreparingRebalance:
		return "PreparingRebalance"
	case stateCompletingRebalance:
		return "CompletingRebalance"
	case stateStable:
		return "Stable"
	}
	return stateDead
}

// stateDead is the state of a group that does not exist, in DescribeGroups.
const stateDead = "Dead"

// consumerProtocolType is the protocol type of consumers. Only its metadata can be decoded here,
// not that of other types, such as "connect" and "sr".
const consumerProtocolType = "consumer"

// classicGroup is a group of the classic protocol in the Leader. Empty groups may be in State only.
type classicGroup struct {
	id           string
	state        groupState
	initial      bool // in PreparingRebalance: the group was empty, so it waits for more members for a while
	generation   int32
	protocolType string
	protocol     string // chosen in the last rebalance; "" without members
	leader       string // member id; "" when none
	stateTime    int64  // ms: start of the state; noTime if not known

	members []*member // in the order in which they joined
	byID    map[string]*member
	static  map[string]string // group.instance.id to member id
	// pending holds the member ids that were handed out with MEMBER_ID_REQUIRED and have not joined
	// yet, with the timers that end the wait for them.
	pending     map[string]*timers.Timer
	pendingSync map[string]bool // members that have not sent SyncGroup in this generation
	subscribed  *topicSet       // nil if not known: the members are not consumers, or a subscription is invalid

	newMember bool // a member has joined since the initial rebalance delay was last extended
	assigning bool // the assignment is being written

	joinTimer timers.Timer // ends PreparingRebalance
	syncTimer timers.Timer // removes members that do not send SyncGroup
}

func newClassicGroup(id string) *classicGroup {
	return &classicGroup{
		id:          id,
		stateTime:   noTime,
		byID:        map[string]*member{},
		static:      map[string]string{},
		pending:     map[string]*timers.Timer{},
		pendingSync: map[string]bool{},
	}
}

// loadClassicGroup returns the group with a stored membership, which may be nil.
func loadClassicGroup(id string, m *Membership) *classicGroup {
	g := newClassicGroup(id)
	if m == nil {
		return g
	}
	g.generation, g.protocolType, g.stateTime = m.Generation, m.ProtocolType, m.StateTime
	for _, s := range m.Members {
		g.add(loadMember(s, m.Protocol))
	}
	if len(g.members) > 0 {
		g.state = stateStable
		g.protocol = m.Protocol
		if g.byID[m.Leader] != nil {
			g.leader = m.Leader
		}
	}
	g.subscribed = g.subscribedTopics()
	return g
}

func (g *classicGroup) setState(s groupState, now time.Time) {
	g.initial = s == statePreparingRebalance && g.state == stateEmpty
	g.state = s
	g.assigning = false
	g.stateTime = now.UnixMilli()
}

func (g *classicGroup) add(m *member) {
	invariant.Check(g.byID[m.id] == nil, "group %q: member %q added twice", g.id, m.id)
	if m.instanceID != nil {
		_, exists := g.static[*m.instanceID]
		invariant.Check(!exists, "group %q: static member %q added twice", g.id, *m.instanceID)
		g.static[*m.instanceID] = m.id
	}
	if g.leader == "" {
		g.leader = m.id
	}
	g.members = append(g.members, m)
	g.byID[m.id] = m
}

// remove removes a member. The caller handles its timers and waiting requests.
func (g *classicGroup) remove(m *member) {
	delete(g.byID, m.id)
	g.members = slices.DeleteFunc(g.members, func(other *member) bool { return other == m })
	if m.instanceID != nil {
		delete(g.static, *m.instanceID)
	}
	if g.leader == m.id {
		g.leader = ""
		if len(g.members) > 0 {
			g.leader = g.members[0].id
		}
	}
	delete(g.pendingSync, m.id)
}

// awaitingJoin returns the number of members with a waiting JoinGroup.
func (g *classicGroup) awaitingJoin() (n int) {
	for _, m := range g.members {
		if m.join != nil {
			n++
		}
	}
	return n
}

func (g *classicGroup) allJoined() bool {
	return len(g.pending) == 0 && g.awaitingJoin() == len(g.members)
}

// rebalanceTimeout returns the longest rebalance timeout of a member, but at least a second: a
// group of absent static members rebalances again and again.
func (g *classicGroup) rebalanceTimeout() time.Duration {
	d := time.Second
	for _, m := range g.members {
		d = max(d, m.rebalanceTimeout)
	}
	return d
}

// supports reports whether a member with these protocols can join: the protocol type is the
// group's, and all members support one of the protocols.
func (g *classicGroup) supports(protocolType string, names []string) bool {
	if g.state == stateEmpty {
		return protocolType != "" && len(names) > 0
	}
	if len(g.members) > 0 && protocolType != g.protocolType {
		return false
	}
	return protocolType != "" && slices.ContainsFunc(names, func(name string) bool {
		return !slices.ContainsFunc(g.members, func(m *member) bool { return !m.supports(name) })
	})
}

// selectProtocol returns the protocol with the most votes. Each member votes for the first of its
// protocols that all members support. On a tie the first name in alphabetical order wins. In Kafka
// a tie depends on the order of a hash map.
func (g *classicGroup) selectProtocol() string {
	invariant.Check(len(g.members) > 0, "group %q: protocol selection without members", g.id)
	count := map[string]int{}
	for _, m := range g.members {
		seen := map[string]bool{}
		for _, p := range m.protocols {
			if !seen[p.name] {
				seen[p.name] = true
				count[p.name]++
			}
		}
	}
	candidates := map[string]bool{}
	for name, n := range count {
		candidates[name] = n == len(g.members)
	}
	votes := map[string]int{}
	for _, m := range g.members {
		votes[m.vote(candidates)]++
	}
	best := ""
	for name, n := range sorted(votes) {
		if n > votes[best] {
			best = name
		}
	}
	return best
}

func (g *classicGroup) isConsumer() bool { return g.protocolType == consumerProtocolType }

// isSubscribed reports whether the group may read a topic. Consumers with an invalid subscription
// may read any topic.
func (g *classicGroup) isSubscribed(topic string) bool {
	if g.subscribed == nil {
		return g.isConsumer()
	}
	return g.subscribed.has(topic)
}

// membership returns the durable form of the group, with the given assignments.
func (g *classicGroup) membership(assignments map[string][]byte) Membership {
	m := Membership{
		Generation:   g.generation,
		ProtocolType: g.protocolType,
		Protocol:     g.protocol,
		Leader:       g.leader,
		StateTime:    g.stateTime,
	}
	for _, mem := range g.members {
		m.Members = append(m.Members, mem.stored(g.protocol, assignments[mem.id]))
	}
	return m
}
