package group

import (
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// epochGroup is a group whose members commit offsets with their member epochs: a consumer group or
// a streams group.
type epochGroup interface {
	memberCount() int
	// memberEpoch returns the epoch of a member. classic is set if the member uses the classic
	// protocol, ok if it exists.
	memberEpoch(id string) (epoch int32, classic, ok bool)
	// heldSince reports whether a member has had a partition since an epoch, or longer.
	heldSince(member string, p committedPartition, epoch int32) bool
	// subscribes returns a function that reports whether members read a topic.
	subscribes(topics Topics, now time.Time) func(topic string) bool
	// emptyAt returns the time (ms) at which the retention check first found no members; 0 if there
	// are some.
	emptyAt(now time.Time) int64
}

// epochGroup returns a consumer or streams group; nil if there is none with this id.
func (l *Leader) epochGroup(id string) epochGroup {
	if g := l.consumers[id]; g != nil {
		return g
	}
	if g := l.streams[id]; g != nil {
		return g
	}
	return nil
}

// emptiness remembers since when a group has no members.
type emptiness struct {
	// emptySince is the result of emptyAt. A new leader starts counting again.
	emptySince int64
}

func (e *emptiness) since(members int, now time.Time) int64 {
	if members == 0 && e.emptySince == 0 {
		e.emptySince = now.UnixMilli()
	}
	return e.emptySince
}

// committedPartition is a partition for which a request commits an offset. It is zero if the topic
// does not exist.
type committedPartition struct {
	topic     string
	id        topicID
	partition int32
}

// validateMember checks the member epoch in a commit or fetch of offsets. A commit may have an
// earlier epoch if the member has had all of its partitions since then, because no other member can
// have committed in between (KIP-1251). partitions is nil for a fetch, which needs the current
// epoch.
func validateMember(g epochGroup, id string, epoch int32, partitions iter.Seq[committedPartition]) *kerr.Error {
	current, classic, ok := g.memberEpoch(id)
	switch {
	case !ok:
		return kerr.UnknownMemberID
	case epoch == current:
		return nil
	case classic:
		return kerr.IllegalGeneration
	case epoch > current || partitions == nil:
		return kerr.StaleMemberEpoch
	}
	for p := range partitions {
		if !g.heldSince(id, p, epoch) {
			return kerr.StaleMemberEpoch
		}
	}
	return nil
}

// commitMemberEpoch is the first version of OffsetCommit with member epochs.
const commitMemberEpoch = 9

// validateEpochCommit checks that the committer may commit: a member with its epoch, or, with epoch
// -1, anyone while the group has no members.
func (l *Leader) validateEpochCommit(g epochGroup, req *kmsg.OffsetCommitRequest) *kerr.Error {
	if req.Generation < 0 && g.memberCount() == 0 {
		return nil
	}
	if _, classic, ok := g.memberEpoch(req.MemberID); ok && !classic && req.Version < commitMemberEpoch {
		return kerr.UnsupportedVersion
	}
	return validateMember(g, req.MemberID, req.Generation, func(yield func(committedPartition) bool) {
		for _, t := range req.Topics {
			name, id, _, err := resolve(l.env.Topics(), t.Topic, t.TopicID, req.Version >= commitTopicID)
			for _, p := range t.Partitions {
				committed := committedPartition{name, id, p.Partition}
				if err != nil {
					committed = committedPartition{}
				}
				if !yield(committed) {
					return
				}
			}
		}
	})
}

// validateEpochTransactional checks a TxnOffsetCommit. Clients of earlier versions know no member
// epochs, so they get the error of a wrong generation.
func (l *Leader) validateEpochTransactional(g epochGroup, req *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	anonymous := req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil
	if anonymous || req.Generation < 0 && g.memberCount() == 0 {
		return nil
	}
	err := validateMember(g, req.MemberID, req.Generation, func(yield func(committedPartition) bool) {
		for _, t := range req.Topics {
			name, id, _, _ := resolve(l.env.Topics(), t.Topic, t.TopicID, req.Version >= txnCommitTopicID)
			for _, p := range t.Partitions {
				if !yield(committedPartition{name, id, p.Partition}) {
					return
				}
			}
		}
	})
	if err == kerr.StaleMemberEpoch && req.Version < txnCommitTopicID {
		return kerr.IllegalGeneration
	}
	return err
}

// validateFetch checks the member epoch of an OffsetFetch, if it has one.
func (l *Leader) validateFetch(asked *kmsg.OffsetFetchRequestGroup) *kerr.Error {
	g := l.epochGroup(asked.Group)
	if g == nil || asked.MemberID == nil && asked.MemberEpoch < 0 {
		return nil
	}
	id := ""
	if asked.MemberID != nil {
		id = *asked.MemberID
	}
	return validateMember(g, id, asked.MemberEpoch, nil)
}
