package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (l *Leader) heartbeat(now time.Time, req *kmsg.HeartbeatRequest, reply Reply) {
	r := kmsg.NewPtrHeartbeatResponse()
	r.ErrorCode = code(l.checkHeartbeat(now, req))
	reply(r)
}

func (l *Leader) checkHeartbeat(now time.Time, req *kmsg.HeartbeatRequest) *kerr.Error {
	if req.Group == "" {
		return kerr.InvalidGroupID
	}
	if g := l.consumers[req.Group]; g != nil {
		return l.classicHeartbeat(g, now, req)
	}
	g := l.findClassic(req.Group)
	if g == nil {
		return kerr.UnknownMemberID
	}
	m, err := g.validate(req.MemberID, req.InstanceID)
	if err != nil {
		return err
	}
	if req.Generation != g.generation {
		return kerr.IllegalGeneration
	}
	l.restartSession(m, now)
	if g.state == statePreparingRebalance {
		return kerr.RebalanceInProgress
	}
	return nil
}

// restartSession gives a member its full session timeout again.
func (l *Leader) restartSession(m *member, now time.Time) {
	l.timers.Schedule(&m.session, now.Add(m.sessionTimeout))
}

// armSession sets the action for the end of a member's session.
func (l *Leader) armSession(g *classicGroup, m *member) {
	m.session.Fire = func(now time.Time) {
		if m.waiting() {
			return // the response that it waits for restarts the session
		}
		l.env.Logger.Info("group member's session expired", "group", g.id, "member", m.id, "timeout", m.sessionTimeout)
		l.removeMember(g, m, kerr.UnknownMemberID)
		switch g.state {
		case stateStable, stateCompletingRebalance:
			l.prepareRebalance(g, now, "session of "+m.id+" expired")
		default:
			l.maybeCompleteAnyJoin(g, now)
		}
	}
}

// removeMember removes a member. Its waiting requests get err, so that a client that is still alive
// joins again.
func (l *Leader) removeMember(g *classicGroup, m *member, err *kerr.Error) {
	m.answerJoin(joinError("", err))
	m.answerSync(syncError(err))
	l.timers.Cancel(&m.session)
	g.remove(m)
}

// removePendingID removes a member id that was handed out and has not joined. It returns false if
// there is none.
func (l *Leader) removePendingID(g *classicGroup, id string) bool {
	t := g.pending[id]
	if t == nil {
		return false
	}
	l.timers.Cancel(t)
	delete(g.pending, id)
	return true
}
