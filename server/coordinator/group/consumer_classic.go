package group

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file serves members of a consumer group that use the classic protocol. The coordinator also
// computes their assignments. JoinGroup never waits for other members, SyncGroup returns the
// current assignment, and Heartbeat tells a member when it has to rejoin.

// classicJoin answers JoinGroup in a consumer group that has members.
func (l *Leader) classicJoin(g *consumerGroup, j joinCall) {
	req := j.req
	id := req.MemberID
	if id == "" {
		id = l.newMemberID(j.client.ID)
	}
	if len(g.members) >= int(l.env.Config.ConsumerMaxSize) && g.members[id] == nil ||
		g.size(id)+protocolsSize(req.Protocols) > l.env.Config.MaxGroupBytes {
		j.refuse("", kerr.GroupMaxSizeReached)
		return
	}
	if !g.supportsClassic(req) {
		j.refuse(req.MemberID, kerr.InconsistentGroupProtocol)
		return
	}
	if req.MemberID == "" && req.InstanceID == nil && req.Version >= joinMemberIDRequired {
		j.refuse(id, kerr.MemberIDRequired)
		return
	}
	said, err := parseConsumerSubscription(req.Protocols[0].Metadata)
	if err != nil {
		j.refuse(req.MemberID, kerr.InconsistentGroupProtocol)
		return
	}
	replaced, refused := g.checkClassicMember(req)
	if refused != nil {
		j.refuse(req.MemberID, refused)
		return
	}
	c, before := l.consumerChange(g), g.members[id]
	changed := c.subscribeClassic(j, id, replaced, said)
	c.refreshTopics(j.now, changed)
	if r := c.retarget(j.now); r != nil {
		c.revert(j.now, id, before, replaced != nil)
		c.commit(whenDurable(req, joinError(req.MemberID, r.err), j.reply))
		return
	}
	m := c.reconcile(id, ownedNames(said.owned, l.env.Topics()), j.now)

	resp := kmsg.NewPtrJoinGroupResponse()
	resp.MemberID, resp.Generation = id, m.epoch
	resp.ProtocolType, resp.Protocol = nullable(consumerProtocolType), nullable(m.classic.protocols[0].name)
	live := g.live[id]
	l.timers.Cancel(&live.join)
	l.restartConsumerSession(g, m, j.now)
	l.timers.Schedule(&live.sync, j.now.Add(j.rebalanceTimeout()))
	if replaced != nil && replaced.classic == nil && g.consumers() == 0 {
		l.downgrade(c, j.now)
	}
	c.commit(whenDurable(req, resp, j.reply))
}

// supportsClassic reports whether a classic member can join: all classic members must support one
// of its protocols.
func (g *consumerGroup) supportsClassic(req *kmsg.JoinGroupRequest) bool {
	return req.ProtocolType == consumerProtocolType && slices.ContainsFunc(req.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool {
		for _, m := range g.members {
			if m.classic != nil && m.id != req.MemberID &&
				!slices.ContainsFunc(m.classic.protocols, func(own protocol) bool { return own.name == p.Name }) {
				return false
			}
		}
		return true
	})
}

// checkClassicMember checks the ids of a static member. If the member replaces an earlier one with
// the same instance id, it returns that one.
func (g *consumerGroup) checkClassicMember(req *kmsg.JoinGroupRequest) (replaced *consumerMember, err *kerr.Error) {
	if req.InstanceID == nil {
		return nil, nil
	}
	current := g.members[g.static[*req.InstanceID]]
	switch {
	case req.MemberID == "":
		return current, nil
	case current == nil:
		return nil, kerr.UnknownMemberID
	case current.id != req.MemberID:
		return nil, kerr.FencedInstanceID
	}
	return nil, nil
}

// subscribeClassic stores a member's subscription. It reports whether a new assignment is needed.
func (c *consumerChange) subscribeClassic(j joinCall, id string, replaced *consumerMember, said consumerSubscription) (changed bool) {
	g, req := c.group, j.req
	s := memberSubscription{
		id: id, instanceID: cloneOptional(req.InstanceID), rackID: said.rackID, client: j.client,
		rebalanceTimeout: int32(j.rebalanceTimeout().Milliseconds()),
		topics:           sortedSet(said.topics),
		classic:          &classicSubscription{req.SessionTimeoutMillis, newProtocols(req.Protocols)},
	}
	before := g.members[id]
	switch {
	case replaced != nil:
		before = replaced
		c.replace(replaced, s)
	case before == nil:
		c.leader.logRebalance(len(g.members) > 0, "group member joins",
			"group", g.id, "member", id, "client", j.client.ID, "protocol", "classic")
		c.do(consumerMemberStored{g.id, s})
		return true
	case !s.equal(&before.memberSubscription):
		c.do(consumerMemberStored{g.id, s})
	}
	return !slices.Equal(s.topics, before.topics) || s.regex != before.regex
}

// ownedNames returns the partitions that a consumer reports to own, by topic id. It leaves out
// deleted topics.
func ownedNames(names map[string][]int32, topics Topics) *assignment {
	a := assignment{}
	for name, partitions := range names {
		if id, _, ok := topics.ByName(name); ok {
			a[id] = partitions
		}
	}
	return &a
}

// classicMember returns the classic member that sent a request.
func (g *consumerGroup) classicMember(id string, instanceID *string) (*consumerMember, *kerr.Error) {
	m, err := g.member(id, instanceID)
	if err == nil && m.classic == nil {
		return nil, kerr.UnknownMemberID
	}
	return m, err
}

// member returns the member that a request of the classic protocol names.
func (g *consumerGroup) member(id string, instanceID *string) (*consumerMember, *kerr.Error) {
	m := g.members[id]
	if instanceID != nil {
		switch current := g.static[*instanceID]; current {
		case "":
			return nil, kerr.UnknownMemberID
		case id:
		default:
			return nil, kerr.FencedInstanceID
		}
	}
	if m == nil {
		return nil, kerr.UnknownMemberID
	}
	return m, nil
}

// classicSync answers SyncGroup with the member's current assignment.
func (l *Leader) classicSync(g *consumerGroup, now time.Time, req *kmsg.SyncGroupRequest, reply Reply) {
	m, err := g.classicMember(req.MemberID, req.InstanceID)
	if err == nil {
		err = m.checkSync(req)
	}
	if err == nil && g.epoch > m.epoch && m.state != memberRevoking {
		l.expectJoin(g, m, now)
		err = kerr.RebalanceInProgress
	}
	if err != nil {
		reply(syncError(err))
		return
	}
	l.timers.Cancel(&g.live[m.id].sync)
	l.restartConsumerSession(g, m, now)
	resp := kmsg.NewPtrSyncGroupResponse()
	resp.ProtocolType, resp.Protocol = req.ProtocolType, req.Protocol
	resp.MemberAssignment = m.classicAssignment(m.assigned.partitions(), l.env.Topics())
	l.consumerChange(g).commit(whenDurable(req, resp, reply))
}

func (m *consumerMember) checkSync(req *kmsg.SyncGroupRequest) *kerr.Error {
	switch {
	case req.Generation != m.epoch:
		return kerr.IllegalGeneration
	case req.ProtocolType != nil && *req.ProtocolType != consumerProtocolType,
		req.Protocol != nil && *req.Protocol != m.classic.protocols[0].name:
		return kerr.InconsistentGroupProtocol
	}
	return nil
}

// classicAssignment encodes an assignment in the member's version of the protocol.
func (m *consumerMember) classicAssignment(a assignment, topics Topics) []byte {
	names := map[string][]int32{}
	for id, partitions := range a {
		if name, _, ok := topics.ByID(id); ok {
			names[name] = partitions
		}
	}
	said, _ := parseConsumerSubscription(m.classic.protocols[0].metadata) // valid: it was checked when the member joined
	return appendAssignment(said.version, names)
}

// expectJoin starts the timeout for a member that has to rejoin.
func (l *Leader) expectJoin(g *consumerGroup, m *consumerMember, now time.Time) {
	if join := &g.live[m.id].join; !join.Armed() {
		l.timers.Schedule(join, now.Add(millis(m.rebalanceTimeout)))
	}
}

// classicHeartbeat answers Heartbeat. A member gets REBALANCE_IN_PROGRESS if it has to rejoin. That
// is the case if there is a new assignment, if it has to revoke partitions, or if all partitions
// that it waited for are free.
func (l *Leader) classicHeartbeat(g *consumerGroup, now time.Time, req *kmsg.HeartbeatRequest) *kerr.Error {
	m, err := g.classicMember(req.MemberID, req.InstanceID)
	if err != nil {
		return err
	}
	if req.Generation != m.epoch {
		return kerr.IllegalGeneration
	}
	l.restartConsumerSession(g, m, now)
	if m.epoch < g.epoch || m.state == memberRevoking || m.state == memberUnreleased && !g.awaitsPartitions(m) {
		l.expectJoin(g, m, now)
		return kerr.RebalanceInProgress
	}
	return nil
}

// awaitsPartitions reports whether other members still own partitions of a member's target
// assignment.
func (g *consumerGroup) awaitsPartitions(m *consumerMember) bool {
	for topic, partitions := range g.target[m.id] {
		for _, partition := range partitions {
			if !m.assigned.has(topic, partition) && !g.free(topic, partition) {
				return true
			}
		}
	}
	return false
}

// classicLeave answers LeaveGroup for members of either protocol. An administrator may name a
// static member by its instance id alone.
func (l *Leader) classicLeave(g *consumerGroup, now time.Time, req *kmsg.LeaveGroupRequest, reply Reply) {
	resp := kmsg.NewPtrLeaveGroupResponse()
	leaving := leavingMembers(req)
	gone := map[string]bool{}
	for _, asked := range leaving {
		id := asked.MemberID
		if id == "" && asked.InstanceID != nil {
			id = g.static[*asked.InstanceID]
		}
		_, err := g.member(id, asked.InstanceID)
		if err == nil && gone[id] {
			err = kerr.UnknownMemberID
		}
		if err == nil {
			gone[id] = true
		}
		addLeft(resp, req, asked, err)
	}
	c := l.consumerChange(g)
	if len(gone) > 0 {
		l.logRebalance(len(g.members) > len(gone), "group members left",
			"group", g.id, "members", len(gone))
		l.removeConsumers(c, now, slices.Sorted(maps.Keys(gone)))
	}
	c.commit(whenDurable(req, resp, reply))
}
