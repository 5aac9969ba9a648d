package group

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
)

const (
	// joinMemberIDRequired is the first version with MEMBER_ID_REQUIRED.
	joinMemberIDRequired = 4
	// joinSkipAssignment is the first version in which the group's leader can be told to skip the
	// assignment (KIP-814).
	joinSkipAssignment = 9
)

// joinCall is a JoinGroup request that is being handled.
type joinCall struct{ call[*kmsg.JoinGroupRequest] }

func (j joinCall) refuse(memberID string, err *kerr.Error) { j.reply(joinError(memberID, err)) }

// rebalanceTimeout returns the session timeout if the request has no rebalance timeout, as in
// version 0.
func (j joinCall) rebalanceTimeout() time.Duration {
	if j.req.Version == 0 || j.req.RebalanceTimeoutMillis <= 0 {
		return millis(j.req.SessionTimeoutMillis)
	}
	return millis(j.req.RebalanceTimeoutMillis)
}

// reason returns the reason for a rebalance, for the log. It adds the client's own reason.
func (j joinCall) reason(what string) string {
	if j.req.Reason == nil || *j.req.Reason == "" {
		return what
	}
	return what + "; client reason: " + shortReason(*j.req.Reason)
}

// maxReason is the length in bytes after which a client's reason is cut off in the log. Kafka's
// clients send no more (KIP-800).
const maxReason = 255

func shortReason(reason string) string {
	if len(reason) <= maxReason {
		return reason
	}
	return strings.ToValidUTF8(reason[:maxReason], "") + "..."
}

func (l *Leader) join(now time.Time, client Client, req *kmsg.JoinGroupRequest, reply Reply) {
	j := joinCall{call[*kmsg.JoinGroupRequest]{now, client, req, reply}}
	session := millis(req.SessionTimeoutMillis)
	switch {
	case req.Group == "":
		j.refuse(req.MemberID, kerr.InvalidGroupID)
		return
	case session < l.env.Config.MinSessionTimeout || session > l.env.Config.MaxSessionTimeout:
		j.refuse(req.MemberID, kerr.InvalidSessionTimeout)
		return
	case l.shares[req.Group] != nil, l.streams[req.Group] != nil && len(l.streams[req.Group].members) > 0:
		j.refuse("", kerr.InconsistentGroupProtocol)
		return
	case len(req.Protocols) > l.env.Config.MaxProtocols || protocolsSize(req.Protocols) > l.env.Config.MaxMemberBytes:
		l.env.Logger.Warn("group member refused: too many protocols, or too much metadata", "group", req.Group, "client", client.ID,
			"protocols", len(req.Protocols), "bytes", protocolsSize(req.Protocols), "limit", l.env.Config.MaxMemberBytes)
		j.refuse(req.MemberID, kerr.InvalidRequest)
		return
	}
	if g := l.consumers[req.Group]; g != nil {
		if len(g.members) > 0 {
			l.classicJoin(g, j)
			return
		}
		l.makeClassic(g.id, now)
	} else if l.streams[req.Group] != nil {
		l.makeClassic(req.Group, now)
	}
	names := make([]string, len(req.Protocols))
	for i, p := range req.Protocols {
		names[i] = p.Name
	}
	g := l.findClassic(req.Group)
	if g == nil {
		// Only a valid join creates a group.
		if req.MemberID != "" {
			j.refuse(req.MemberID, kerr.UnknownMemberID)
			return
		}
		if !newClassicGroup("").supports(req.ProtocolType, names) {
			j.refuse("", kerr.InconsistentGroupProtocol)
			return
		}
		g = l.loadClassic(req.Group)
	}
	switch {
	case !l.accepts(g, req.MemberID) || g.size(req.MemberID)+protocolsSize(req.Protocols) > l.env.Config.MaxGroupBytes:
		l.rejectOversize(g, j)
	case !g.supports(req.ProtocolType, names):
		j.refuse(req.MemberID, kerr.InconsistentGroupProtocol)
	case req.MemberID == "":
		l.joinNew(g, j)
	default:
		l.joinKnown(g, j)
	}
}

// accepts reports whether group.max.size allows the member. During the join phase only members that
// have joined count, so in a group above its limit the last ones to rejoin are refused.
func (l *Leader) accepts(g *classicGroup, memberID string) bool {
	m := g.byID[memberID]
	switch g.state {
	case stateEmpty:
		return true
	case statePreparingRebalance:
		return m != nil && m.join != nil || g.awaitingJoin() < int(l.env.Config.MaxSize)
	default:
		return m != nil || len(g.members) < int(l.env.Config.MaxSize)
	}
}

func (l *Leader) rejectOversize(g *classicGroup, j joinCall) {
	if m := g.byID[j.req.MemberID]; m != nil {
		l.removeMember(g, m, kerr.GroupMaxSizeReached)
	}
	l.removePendingID(g, j.req.MemberID)
	j.refuse("", kerr.GroupMaxSizeReached)
	l.maybeCompleteJoin(g, j.now)
}

// joinNew handles a join without a member id.
func (l *Leader) joinNew(g *classicGroup, j joinCall) {
	if instance := j.req.InstanceID; instance != nil {
		if old := g.static[*instance]; old != "" {
			l.replaceStatic(g, g.byID[old], j)
			return
		}
		l.addMember(g, l.newMemberID(*instance), j)
		return
	}
	id := l.newMemberID(j.client.ID)
	if j.req.Version < joinMemberIDRequired {
		l.addMember(g, id, j)
		return
	}
	if len(g.pending) >= int(l.env.Config.MaxSize) {
		j.refuse("", kerr.GroupMaxSizeReached)
		return
	}
	// The member counts only when it joins again with its id (KIP-394). Otherwise a client that
	// gave up on the first join would leave a member without a client.
	t := &timers.Timer{Fire: func(now time.Time) {
		delete(g.pending, id)
		l.maybeCompleteAnyJoin(g, now)
	}}
	g.pending[id] = t
	l.timers.Schedule(t, j.now.Add(millis(j.req.SessionTimeoutMillis)))
	j.refuse(id, kerr.MemberIDRequired)
}

// newMemberID returns a member id in Kafka's form: client id or group.instance.id, a dash, a UUID.
// The prefix is cut if the id would not fit into a response.
func (l *Leader) newMemberID(prefix string) string {
	suffix := "-" + l.env.NewID()
	if room := maxID - len(suffix); len(prefix) > room {
		prefix = strings.ToValidUTF8(prefix[:room], "")
	}
	return prefix + suffix
}

// joinKnown handles a join with a member id.
func (l *Leader) joinKnown(g *classicGroup, j joinCall) {
	id := j.req.MemberID
	if g.pending[id] != nil && j.req.InstanceID == nil {
		l.removePendingID(g, id)
		l.addMember(g, id, j)
		return
	}
	m, err := g.validate(id, j.req.InstanceID)
	if err != nil {
		j.refuse(id, err)
		return
	}
	switch g.state {
	case statePreparingRebalance:
		l.updateMember(g, m, j, "member rejoins")
	case stateCompletingRebalance:
		if !m.matches(j.req.Protocols) {
			l.updateMember(g, m, j, "member changed its protocols")
			return
		}
		// The response to its join may have been lost.
		j.reply(g.joined(m))
	case stateStable:
		switch {
		case g.leader == m.id:
			// The group's leader rejoins to start a rebalance, for example because of new
			// partitions.
			l.updateMember(g, m, j, "leader rejoins")
		case !m.matches(j.req.Protocols):
			l.updateMember(g, m, j, "member changed its protocols")
		default:
			j.reply(g.joined(m))
		}
	default:
		j.refuse(id, kerr.UnknownMemberID)
	}
}

// validate returns the member of a request. For a static member it also checks that the member id
// is the latest one of its group.instance.id.
func (g *classicGroup) validate(memberID string, instanceID *string) (*member, *kerr.Error) {
	if instanceID != nil {
		switch current := g.static[*instanceID]; current {
		case "":
			return nil, kerr.UnknownMemberID
		case memberID:
		default:
			return nil, kerr.FencedInstanceID
		}
	}
	m := g.byID[memberID]
	if m == nil {
		return nil, kerr.UnknownMemberID
	}
	return m, nil
}

// joined returns the response to JoinGroup in the current generation. The group's leader gets all
// members, to assign partitions to them.
func (g *classicGroup) joined(m *member) *kmsg.JoinGroupResponse {
	r := kmsg.NewPtrJoinGroupResponse()
	r.Generation = g.generation
	r.ProtocolType = nullable(g.protocolType)
	r.Protocol = nullable(g.protocol)
	r.LeaderID = g.leader
	r.MemberID = m.id
	if g.leader == m.id {
		r.Members = make([]kmsg.JoinGroupResponseMember, 0, len(g.members))
		for _, other := range g.members {
			rm := kmsg.NewJoinGroupResponseMember()
			rm.MemberID = other.id
			rm.InstanceID = other.instanceID
			rm.ProtocolMetadata = other.subscription(g.protocol)
			r.Members = append(r.Members, rm)
		}
	}
	return r
}

// addMember adds a new member. Its JoinGroup waits for the rebalance.
func (l *Leader) addMember(g *classicGroup, id string, j joinCall) {
	m := &member{
		id:               id,
		instanceID:       cloneOptional(j.req.InstanceID),
		client:           Client{ID: j.client.ID, Host: j.client.Host},
		rebalanceTimeout: j.rebalanceTimeout(),
		sessionTimeout:   millis(j.req.SessionTimeoutMillis),
		protocols:        newProtocols(j.req.Protocols),
		isNew:            true,
		join:             j.reply,
	}
	if len(g.members) == 0 {
		g.protocolType = j.req.ProtocolType
	}
	if g.state == statePreparingRebalance && g.initial {
		g.newMember = true
	}
	g.add(m)
	l.armSession(g, m)
	l.timers.Schedule(&m.session, j.now.Add(l.env.Config.NewMemberJoinTimeout))
	l.rebalance(g, j.now, j.reason("new member "+id))
}

// updateMember updates a member that rejoins. Its JoinGroup waits for the rebalance.
func (l *Leader) updateMember(g *classicGroup, m *member, j joinCall, why string) {
	// An earlier JoinGroup of the member may still wait, although its client has probably given up
	// on it.
	m.answerJoin(joinError(m.id, kerr.RebalanceInProgress))
	m.protocols = newProtocols(j.req.Protocols)
	m.rebalanceTimeout = j.rebalanceTimeout()
	m.sessionTimeout = millis(j.req.SessionTimeoutMillis)
	m.join = j.reply
	l.rebalance(g, j.now, j.reason(why+" "+m.id))
}
