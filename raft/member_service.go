package raft

import (
	"context"
	"errors"
	"fmt"

	"balsa/internal/wire"
	"balsa/log"
)

// memberService carries out changes of membership on other nodes. With it the leader of a group
// asks a node for the state of its replica, admits the replica, or has it rebuilt.
// The answer to memberStatus is a report.
const memberService uint8 = 255

const memberVersion = 1

const (
	memberStatus uint8 = iota
	memberAdmit
	memberRebuild
	memberUnreadable // the sender's replica is
)

// condition is the state of a node's replica of a group.
type condition uint8

const (
	// unreachable: the node does not answer.
	unreachable condition = iota
	// absent: the node has no replica of the group, or has not opened it yet.
	absent
	// broken: the node cannot open the replica for a reason that a rebuild would not remove, such
	// as too many open files.
	broken
	// damaged: the replica cannot be opened and has to be rebuilt.
	damaged
	// joining: the replica started with nothing and has not been admitted yet.
	joining
	// admitted: the replica still lacks some of the entries up to its admission.
	admitted
	// full: the replica remembers all its acknowledgements and votes.
	full
	// unreadable: the replica is full, but cannot read some older entries.
	unreadable
)

func (c condition) String() string {
	return [...]string{"unreachable", "absent", "set aside", "damaged", "joining", "admitted", "full", "unreadable"}[c]
}

// report is a node's answer to memberStatus.
type report struct {
	condition   condition
	incarnation uint64 // of an open replica; the occurrence of the damage of a damaged one
	entries     bool   // the log has entries, or had some
}

// Fields implements wire.Message.
func (r *report) Fields(f *wire.Fields) {
	if wire.Byte(f, &r.condition); r.condition > unreadable {
		f.Fail(fmt.Errorf("unknown condition %d of a replica", uint8(r.condition)))
	}
	wire.Fixed64(f, &r.incarnation)
	f.Bool(&r.entries)
}

// memberRequest is a request of memberService.
type memberRequest struct {
	op          uint8
	group       GroupID
	incarnation uint64 // of the replica, or the occurrence of the damage
	index, term uint64 // only with memberAdmit
}

// Fields implements wire.Message.
func (r *memberRequest) Fields(f *wire.Fields) {
	f.Version(memberVersion)
	wire.Byte(f, &r.op)
	groupFields(f, &r.group)
	wire.Fixed64(f, &r.incarnation)
	if r.op == memberAdmit {
		wire.Fixed64(f, &r.index)
		termField(f, &r.term)
	}
}

// serveMember answers requests of memberService.
func (h *Host) serveMember(ctx context.Context, from NodeID, payload []byte) ([]byte, error) {
	var r memberRequest
	if err := decodeBody(payload, &r); err != nil {
		return nil, err
	}
	op, id, incarnation := r.op, r.group, r.incarnation
	h.mu.Lock()
	g, repairer := h.groups[id], h.repairer
	h.mu.Unlock()
	switch {
	case op == memberStatus:
		a, err := h.reportOn(g, repairer, id)
		return wire.Append(nil, &a), err
	case op == memberUnreadable && g != nil:
		h.notices.add(notice{id, from})
		return nil, nil
	case op == memberAdmit && g != nil:
		if id == MetadataGroup {
			if err := h.awaitCluster(ctx); err != nil {
				return nil, err
			}
		}
		return nil, g.admit(incarnation, admission{index: log.Index(r.index), term: r.term, leader: from})
	case op == memberRebuild && g != nil && g.Incarnation() != incarnation:
		return nil, fmt.Errorf("the order to rebuild %s is for incarnation %016x, but this is %016x", id, incarnation, g.Incarnation())
	case op == memberRebuild && repairer != nil:
		return nil, repairer.Rebuild(ctx, id, incarnation)
	}
	return nil, fmt.Errorf("%w: %s (operation %d)", ErrUnknownGroup, id, op)
}

func (h *Host) reportOn(g *Group, repairer Repairer, id GroupID) (report, error) {
	if g == nil {
		if repairer != nil {
			switch n, aside := repairer.Damaged(id); {
			case aside && n == 0:
				return report{condition: broken}, nil
			case aside:
				return report{condition: damaged, incarnation: n}, nil
			}
		}
		return report{condition: absent}, nil
	}
	if err := g.finishJoining(); err != nil {
		return report{}, err
	}
	entries := g.plog != nil && g.plog.LastIndex() > 0
	r := report{condition: g.fullCondition(), incarnation: g.Incarnation(), entries: entries}
	if !g.Joining() {
		return r, nil
	}
	g.joiner.mu.Lock()
	defer g.joiner.mu.Unlock()
	if r.condition = joining; g.joiner.admitted.index > 0 {
		r.condition = admitted
	}
	return r, nil
}

// ask returns a node's report on its replica of the group.
func (g *Group) ask(ctx context.Context, node NodeID) report {
	if !g.host.Alive(node) {
		return report{condition: unreachable}
	}
	answer, err := g.host.Call(ctx, node, memberService, wire.Append(nil, &memberRequest{op: memberStatus, group: g.id}))
	var r report
	if err == nil && wire.Decode(answer, &r) == nil {
		return r
	}
	if err != nil && !errors.Is(err, ErrUnreachable) {
		g.logger.Warn("cannot get the state of a replica", "node", node, "err", err)
	}
	return report{condition: unreachable}
}
