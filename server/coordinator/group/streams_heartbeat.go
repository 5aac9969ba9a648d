package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
	"balsa/server/coordinator/streams"
)

func (r *refusal) streamsResponse() *kmsg.StreamsGroupHeartbeatResponse {
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.ErrorCode, resp.ErrorMessage = r.err.Code, &r.message
	resp.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{}
	return resp
}

// streamsCall is a StreamsGroupHeartbeat that is being handled.
type streamsCall struct {
	call[*kmsg.StreamsGroupHeartbeatRequest]
}

// streamsHeartbeat answers StreamsGroupHeartbeat, by which a member joins, stays in and leaves a
// streams group.
func (l *Leader) streamsHeartbeat(now time.Time, client Client, req *kmsg.StreamsGroupHeartbeatRequest, reply Reply) {
	b := streamsCall{call[*kmsg.StreamsGroupHeartbeatRequest]{now, client, req, reply}}
	r := validateStreamsHeartbeat(req)
	switch {
	case r != nil:
	case topologySize(req.Topology) > l.env.Config.MaxMemberBytes:
		r = refuse(kerr.InvalidRequest, "The topology is too large.")
	case tagsSize(req.ClientTags) > l.env.Config.MaxMemberBytes:
		r = refuse(kerr.InvalidRequest, "The client tags are too large.")
	case req.MemberEpoch < 0:
		r = l.leaveStreams(b)
	case l.metadataLags(): // an application stops if it is told that a source topic is missing
		r = refuseForMetadata()
	default:
		r = l.updateStreamsMember(b)
	}
	if r != nil {
		reply(r.streamsResponse())
	}
}

// updateStreamsMember answers the heartbeat of a member that joins or stays. It checks the whole
// request before it changes anything.
func (l *Leader) updateStreamsMember(b streamsCall) *refusal {
	req := b.req
	g, r := l.streamsGroupFor(b)
	if r != nil {
		return r
	}
	before := g.members[req.MemberID]
	if r := before.checkEpoch(req, g.id); r != nil {
		return r
	}
	topology, r := g.effectiveTopology(req.Topology)
	if r != nil {
		return r
	}
	layout, r := g.layOut(topology, l.env.Topics())
	if r != nil {
		return r
	}
	if r := layout.checkTasks(req); r != nil {
		return r
	}
	c := l.streamsChange(g)
	subscription := b.subscription(before)
	l.prepareStreamsGroup(c, b, topology)
	changed := before == nil || !subscription.equal(&before.streamsSubscription)
	if changed {
		c.do(streamsMemberStored{g.id, subscription})
	}
	c.advance(layout, changed)
	if r := c.retarget(b.now); r != nil {
		if before == nil {
			c.remove(req.MemberID)
		}
		c.commit(whenDurable(req, r.streamsResponse(), b.reply))
		return nil
	}
	m := c.reconcile(req.MemberID, ownedTasks(req), b.now)
	l.restartStreamsSession(g, m.id, b.now)
	if req.ShutdownApplication {
		g.askForShutdown(l, m.id)
	}
	g.checkCreation(l.rights, b.now.Add(l.streamsInterval(g.id)))
	resp := l.streamsAnswer(g, b, before, m)
	c.commit(func(err *kerr.Error) {
		if err != nil {
			resp = parts.Refuse(req, err).(*kmsg.StreamsGroupHeartbeatResponse)
		} else {
			l.createTopics(g, b.now)
		}
		b.reply(resp)
	})
	return nil
}

// streamsGroupFor returns the group of a heartbeat. If a member joins, and the group does not exist
// or is an empty classic group, it returns a new group that is not in l.streams yet.
func (l *Leader) streamsGroupFor(b streamsCall) (*streamsGroup, *refusal) {
	id := b.req.Group
	if g := l.streams[id]; g != nil {
		if limit := l.env.Config.StreamsMaxSize; len(g.members) >= int(limit) && g.members[b.req.MemberID] == nil {
			return nil, refuse(kerr.GroupMaxSizeReached, "The streams group has reached its maximum capacity of %d members.", limit)
		}
		if n := tagsSize(b.req.ClientTags); n > 0 && g.size(b.req.MemberID)+n > l.env.Config.MaxGroupBytes {
			return nil, refuse(kerr.GroupMaxSizeReached, "The client tags of the streams group are too large together.")
		}
		return g, nil
	}
	classic := l.findClassic(id)
	switch {
	case !l.exists(id) && b.req.MemberEpoch != 0:
		return nil, refuse(kerr.GroupIDNotFound, "Streams group %s not found.", id)
	case l.exists(id) && (b.req.MemberEpoch != 0 || classic == nil || classic.state != stateEmpty):
		return nil, l.notFound(id, streamsType)
	}
	return l.newStreamsGroup(id, newStreamsState()), nil
}

// prepareStreamsGroup prepares a group for a member that joins or stays. It adds a new group to
// l.streams and stores its topology. For the first member it starts the initial rebalance delay.
func (l *Leader) prepareStreamsGroup(c *streamsChange, b streamsCall, topology *streams.Topology) {
	g := c.group
	if l.streams[g.id] == nil {
		if classic := l.findClassic(g.id); classic != nil {
			l.dropClassicGroup(classic)
		}
		l.streams[g.id] = g
		c.do(streamsGroupStored{g.id, g.streamsEpochs})
	}
	if g.topology == nil {
		c.do(streamsTopologyStored{g.id, topology})
	}
	g.emptySince = 0
	if g.members[b.req.MemberID] == nil {
		l.logRebalance(len(g.members) > 0, "group member joins",
			"group", g.id, "member", b.req.MemberID, "client", b.client.ID, "protocol", "streams")
	}
	if len(g.members) == 0 && !g.gathering.Armed() {
		delay := l.env.Config.StreamsInitialRebalanceDelay
		if ms, ok := l.groupNumber(g.id, "streams.initial.rebalance.delay.ms"); ok {
			delay = millis(ms)
		}
		if delay > 0 {
			g.gatheringEnds = b.now.Add(delay)
			l.timers.Schedule(&g.gathering, g.gatheringEnds)
		}
	}
}

// effectiveTopology returns the group's topology. The first member brings it, and it cannot change
// while the group exists, as in Kafka. A member with a lower topology epoch may join, and its
// status says that it is behind.
func (g *streamsGroup) effectiveTopology(req *kmsg.StreamsGroupHeartbeatRequestTopology) (*streams.Topology, *refusal) {
	if req == nil {
		return g.topology, nil // every join has a topology, so the group has one
	}
	topology, r := requestedTopology(req)
	switch {
	case r != nil:
		return nil, r
	case g.topology == nil:
		return topology, nil
	case g.topology.Epoch <= topology.Epoch && !g.topology.Equal(topology):
		return nil, refuse(kerr.InvalidRequest, "Topology updates are not supported yet.")
	}
	return g.topology, nil
}

// checkEpoch fences a member with a wrong epoch. See checkMemberEpoch. The previous epoch is
// accepted from a member that has only tasks of its current assignment.
func (m *streamsMember) checkEpoch(req *kmsg.StreamsGroupHeartbeatRequest, group string) *refusal {
	switch {
	case m == nil && req.MemberEpoch != 0:
		return refuse(kerr.UnknownMemberID, "Member %s is not a member of group %s.", req.MemberID, group)
	case m == nil:
		return nil
	}
	previous := req.MemberEpoch == m.previousEpoch && m.assigned.contains(ownedTasks(req))
	return checkMemberEpoch(streamsType, req.MemberEpoch, m.epoch, previous)
}

// subscription returns the member's new subscription. Fields that the request leaves out keep their
// values.
func (b streamsCall) subscription(before *streamsMember) streamsSubscription {
	req := b.req
	s := streamsSubscription{rebalanceTimeout: -1, topologyEpoch: noTopology}
	if before != nil {
		s = before.streamsSubscription
	}
	s.id, s.client = req.MemberID, b.client
	if req.RackID != nil {
		s.rackID = req.RackID
	}
	if req.RebalanceTimeoutMillis != -1 {
		s.rebalanceTimeout = req.RebalanceTimeoutMillis
	}
	if req.Topology != nil {
		s.topologyEpoch = req.Topology.Epoch
	}
	if req.ProcessID != nil {
		s.process = *req.ProcessID
	}
	if e := req.UserEndpoint; e != nil {
		s.endpoint = &streamsEndpoint{e.Host, e.Port}
	}
	if req.ClientTags != nil {
		s.tags = make(map[string]string, len(req.ClientTags))
		for _, tag := range req.ClientTags {
			s.tags[tag.Key] = tag.Value
		}
	}
	return s
}

// reconcile takes a member one step towards its target assignment.
func (c *streamsChange) reconcile(id string, owned *taskSet, now time.Time) *streamsMember {
	g, m := c.group, c.group.members[id]
	next := reconcile(&m.heldAssignment, g.targetEpoch, g.target[id], owned, g.free(m))
	if next.equal(&m.heldAssignment) {
		return m
	}
	c.do(streamsAssignmentStored{g.id, id, next})
	m = g.members[id]
	logAssignment(c.leader, g.id, id, &m.heldAssignment)
	c.leader.limitRevocation(g.live[id], m.state == memberRevoking, now.Add(millis(m.rebalanceTimeout)))
	return m
}

// leaveStreams answers the heartbeat by which a member leaves.
func (l *Leader) leaveStreams(b streamsCall) *refusal {
	req := b.req
	g := l.streams[req.Group]
	switch {
	case g == nil:
		return l.notFound(req.Group, streamsType)
	case g.members[req.MemberID] == nil:
		return refuse(kerr.UnknownMemberID, "Member %s is not a member of group %s.", req.MemberID, g.id)
	}
	l.logRebalance(len(g.members) > 1, "group member left",
		"group", g.id, "member", req.MemberID)
	if req.ShutdownApplication {
		g.askForShutdown(l, req.MemberID)
	}
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch, resp.Status = req.MemberID, req.MemberEpoch, []kmsg.StreamsGroupHeartbeatResponseStatus{}
	c := l.streamsChange(g)
	c.remove(req.MemberID)
	c.commit(whenDurable(req, resp, b.reply))
	return nil
}

// askForShutdown makes all members stop. Their responses have the status until the last member has
// left.
func (g *streamsGroup) askForShutdown(l *Leader, member string) {
	if g.shutdown == "" {
		l.env.Logger.Info("shutdown of a streams application requested", "group", g.id, "member", member)
		g.shutdown = member
	}
}
