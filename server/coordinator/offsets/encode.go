package offsets

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/coordinator/group"
)

// The versions of Kafka's records. An offset with its own expiry time needs an older version,
// because later ones have no field for it.
const (
	offsetKeyVersion      = 1
	membershipKeyVersion  = 2
	offsetVersion         = 4
	expiringOffsetVersion = 1
	membershipVersion     = 3
)

// representable reports whether Kafka's format can hold a key. The length of a string has 16 bits
// there.
func representable(k group.Key) bool {
	return len(k.Group) <= math.MaxInt16 && len(k.Topic) <= math.MaxInt16
}

func encodeKey(k group.Key) []byte {
	if k.Topic == "" {
		key := kmsg.GroupMetadataKey{Version: membershipKeyVersion, Group: k.Group}
		return key.AppendTo(nil)
	}
	key := kmsg.OffsetCommitKey{Version: offsetKeyVersion, Group: k.Group, Topic: k.Topic, Partition: k.Partition}
	return key.AppendTo(nil)
}

// encodeValue returns the value of a key's record, or nil if the key was deleted: a tombstone.
func encodeValue(s *group.State, k group.Key) []byte {
	if k.Topic == "" {
		return encodeMembership(s.Membership(k.Group))
	}
	o, ok := s.Committed(k)
	if !ok {
		return nil
	}
	value := kmsg.OffsetCommitValue{
		Version: offsetVersion, Offset: o.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: fit(o.Metadata),
		CommitTimestamp: o.CommitTime, ExpireTimestamp: o.ExpireTime, TopicID: o.TopicID,
	}
	if o.ExpireTime >= 0 {
		value.Version = expiringOffsetVersion
	}
	return value.AppendTo(nil)
}

func encodeMembership(m *group.Membership) []byte {
	if m == nil {
		return nil
	}
	value := kmsg.GroupMetadataValue{
		Version: membershipVersion, ProtocolType: fit(m.ProtocolType), Generation: m.Generation,
		Protocol: optional(m.Protocol), Leader: optional(m.Leader), CurrentStateTimestamp: m.StateTime,
	}
	for i := range m.Members {
		member := &m.Members[i]
		id := member.InstanceID
		if id != nil {
			short := fit(*id)
			id = &short
		}
		value.Members = append(value.Members, kmsg.GroupMetadataValueMember{
			MemberID: fit(member.ID), InstanceID: id, ClientID: fit(member.ClientID), ClientHost: fit(member.ClientHost),
			RebalanceTimeoutMillis: member.RebalanceTimeout, SessionTimeoutMillis: member.SessionTimeout,
			Subscription: member.Subscription, Assignment: member.Assignment,
		})
	}
	return value.AppendTo(nil)
}

// optional returns nil for an empty string.
func optional(s string) *string {
	if s == "" {
		return nil
	}
	s = fit(s)
	return &s
}

// fit cuts a string to the longest that Kafka's format can hold.
func fit(s string) string { return s[:min(len(s), math.MaxInt16)] }

// lastChange returns the time in ms of a key's last change.
func lastChange(s *group.State, k group.Key) int64 {
	if k.Topic == "" {
		if m := s.Membership(k.Group); m != nil {
			return m.StateTime
		}
		return 0
	}
	o, _ := s.Committed(k)
	return o.CommitTime
}
