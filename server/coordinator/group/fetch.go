package group

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
	"balsa/protocol/parts"
)

// fetchTopicID is the first version of OffsetFetch that names topics by id.
const fetchTopicID = 10

// fetchOffsets answers OffsetFetch for one group, req.Groups[0]. With RequireStable the response
// waits for the group's writes in progress, so that the new owner of a partition sees the last
// commit of the previous one. A partition with an offset in an open transaction gets
// UNSTABLE_OFFSET_COMMIT, and the client retries (KIP-447).
func (l *Leader) fetchOffsets(req *kmsg.OffsetFetchRequest, reply Reply) {
	asked := req.Groups[0]
	if err := l.validateFetch(&asked); err != nil {
		reply(parts.Refuse(req, err))
		return
	}
	if l.awaitsMetadata(asked.Group) {
		reply(parts.Refuse(req, kerr.CoordinatorLoadInProgress))
		return
	}
	answer := func() {
		resp := kmsg.NewPtrOffsetFetchResponse()
		resp.Groups = []kmsg.OffsetFetchResponseGroup{l.fetched(asked, req.Version, req.RequireStable)}
		reply(resp)
	}
	if !req.RequireStable || l.writing[asked.Group] == 0 {
		answer()
		return
	}
	l.write(asked.Group, nil, true, func(_ time.Time, err *kerr.Error) {
		if err != nil {
			reply(parts.Refuse(req, err))
			return
		}
		answer()
	})
}

func (l *Leader) fetched(asked kmsg.OffsetFetchRequestGroup, version int16, stable bool) kmsg.OffsetFetchResponseGroup {
	resp := kmsg.NewOffsetFetchResponseGroup()
	resp.Group = asked.Group
	s := l.state.groups[asked.Group]
	if l.deleting[asked.Group] > 0 {
		s = nil
	}
	topics := l.env.Topics()
	if asked.Topics == nil {
		resp.Topics = fetchedAll(s, topics, version, stable)
		return resp
	}
	type named struct {
		topic     string
		id        [16]byte
		partition int32
	}
	seen := distinct.Set[named]{}
	for _, at := range asked.Topics {
		name, id, _, err := resolve(topics, at.Topic, at.TopicID, version >= fetchTopicID)
		t := kmsg.NewOffsetFetchResponseGroupTopic()
		t.Topic, t.TopicID = at.Topic, at.TopicID
		for _, partition := range at.Partitions {
			if !seen.Add(named{at.Topic, at.TopicID, partition}) {
				continue // a repeated partition would repeat its metadata, which can be much longer than the request
			}
			p := noOffset(partition)
			// The offsets of a deleted topic can be fetched by name until they are cleaned up, but
			// not if a new topic has the name.
			o, ok := s.offset(name, partition)
			switch {
			case version >= fetchTopicID && err != nil:
				p.ErrorCode = err.Code
			case stable && s.unstable(name, partition):
				p.ErrorCode = kerr.UnstableOffsetCommit.Code
			case ok && (err != nil || o.TopicID == id):
				p = fetchedOffset(partition, o)
			}
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// fetchedAll returns all committed offsets of a group. Deleted topics have no id, so versions that
// name topics by id leave them out.
func fetchedAll(s *stored, topics Topics, version int16, stable bool) []kmsg.OffsetFetchResponseGroupTopic {
	all := []kmsg.OffsetFetchResponseGroupTopic{}
	if s == nil {
		return all
	}
	for name, partitions := range sorted(s.offsets) {
		id, _, exists := topics.ByName(name)
		if !exists && version >= fetchTopicID {
			continue
		}
		t := kmsg.NewOffsetFetchResponseGroupTopic()
		t.Topic, t.TopicID = name, id
		for partition, o := range sorted(partitions) {
			switch {
			case exists && o.TopicID != id:
			case stable && s.unstable(name, partition):
				p := noOffset(partition)
				p.ErrorCode = kerr.UnstableOffsetCommit.Code
				t.Partitions = append(t.Partitions, p)
			default:
				t.Partitions = append(t.Partitions, fetchedOffset(partition, o))
			}
		}
		if len(t.Partitions) > 0 {
			all = append(all, t)
		}
	}
	return all
}

func fetchedOffset(partition int32, o Offset) kmsg.OffsetFetchResponseGroupTopicPartition {
	p := noOffset(partition)
	metadata := o.Metadata[:min(len(o.Metadata), math.MaxInt16)] // stored metadata may not fit a response
	p.Offset, p.LeaderEpoch, p.Metadata = o.Offset, o.LeaderEpoch, &metadata
	return p
}

// noOffset is the response for a partition without a committed offset: no error, and empty
// metadata, not null.
func noOffset(partition int32) kmsg.OffsetFetchResponseGroupTopicPartition {
	p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = partition, -1, -1, kmsg.StringPtr("")
	return p
}
