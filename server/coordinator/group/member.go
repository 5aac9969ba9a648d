package group

import (
	"bytes"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
)

// member is a member of a classic group.
type member struct {
	id               string
	instanceID       *string // group.instance.id; not nil for a static member
	client           Client
	rebalanceTimeout time.Duration
	sessionTimeout   time.Duration
	protocols        []protocol // in the member's order of preference
	assignment       []byte
	// isNew is set until the member's first rebalance completes. The member does not know its id
	// yet and cannot send heartbeats, so its session can expire even while its JoinGroup waits.
	isNew bool
	join  Reply // for the waiting JoinGroup; nil if there is none
	sync  Reply // for the waiting SyncGroup; nil if there is none

	session timers.Timer
}

// protocol is an assignor that a member supports, with the member's subscription in that assignor's
// format.
type protocol struct {
	name     string
	metadata []byte
}

// newProtocols copies the protocols of a request, whose memory is reused.
func newProtocols(requested []kmsg.JoinGroupRequestProtocol) []protocol {
	ps := make([]protocol, len(requested))
	for i, p := range requested {
		ps[i] = protocol{p.Name, bytes.Clone(p.Metadata)}
	}
	return ps
}

// matches reports whether a rejoin has the same protocols as before.
func (m *member) matches(requested []kmsg.JoinGroupRequestProtocol) bool {
	return slices.EqualFunc(m.protocols, requested, func(p protocol, r kmsg.JoinGroupRequestProtocol) bool {
		return p.name == r.Name && bytes.Equal(p.metadata, r.Metadata)
	})
}

func (p protocol) equal(other protocol) bool {
	return p.name == other.name && bytes.Equal(p.metadata, other.metadata)
}

func (m *member) supports(name string) bool {
	return slices.ContainsFunc(m.protocols, func(p protocol) bool { return p.name == name })
}

// subscription returns the member's metadata for a protocol; nil if it does not support the
// protocol.
func (m *member) subscription(protocol string) []byte {
	for _, p := range m.protocols {
		if p.name == protocol {
			return p.metadata
		}
	}
	return nil
}

// vote returns the first of the member's protocols that is in candidates.
func (m *member) vote(candidates map[string]bool) string {
	for _, p := range m.protocols {
		if candidates[p.name] {
			return p.name
		}
	}
	return ""
}

// waiting reports whether the member waits for a response. Until then it sends no heartbeats.
func (m *member) waiting() bool { return !m.isNew && (m.join != nil || m.sync != nil) }

// answerJoin answers the waiting JoinGroup. It returns false if there is none.
func (m *member) answerJoin(r *kmsg.JoinGroupResponse) bool {
	if m.join == nil {
		return false
	}
	reply := m.join
	m.join = nil
	reply(r)
	return true
}

// answerSync answers the waiting SyncGroup. It returns false if there is none.
func (m *member) answerSync(r *kmsg.SyncGroupResponse) bool {
	if m.sync == nil {
		return false
	}
	reply := m.sync
	m.sync = nil
	reply(r)
	return true
}

// stored returns the durable form of the member, with its metadata for the chosen protocol.
func (m *member) stored(protocol string, assignment []byte) Member {
	return Member{
		ID:               m.id,
		InstanceID:       m.instanceID,
		ClientID:         m.client.ID,
		ClientHost:       m.client.Host,
		RebalanceTimeout: int32(m.rebalanceTimeout / time.Millisecond),
		SessionTimeout:   int32(m.sessionTimeout / time.Millisecond),
		Subscription:     m.subscription(protocol),
		Assignment:       assignment,
	}
}

// loadMember returns the member with a durable form. Only its metadata for the chosen protocol was
// stored.
func loadMember(s Member, protocolName string) *member {
	rebalance := s.RebalanceTimeout
	if rebalance < 0 {
		rebalance = s.SessionTimeout
	}
	return &member{
		id:               s.ID,
		instanceID:       s.InstanceID,
		client:           Client{ID: s.ClientID, Host: s.ClientHost},
		rebalanceTimeout: millis(rebalance),
		sessionTimeout:   millis(s.SessionTimeout),
		protocols:        []protocol{{protocolName, s.Subscription}},
		assignment:       s.Assignment,
	}
}

func millis(ms int32) time.Duration { return time.Duration(ms) * time.Millisecond }

func cloneOptional(s *string) *string {
	if s == nil {
		return nil
	}
	c := *s
	return &c
}
