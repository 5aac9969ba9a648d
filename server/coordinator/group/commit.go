package group

import (
	"time"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// commitGroupIDNotFound is the first version with GROUP_ID_NOT_FOUND.
	commitGroupIDNotFound = 9
	// commitTopicID is the first version that names topics by id.
	commitTopicID = 10
	// commitLastRetention is the last version in which the client can set the retention time.
	commitLastRetention = 4
	// commitLeaderEpoch is the first version with leader epochs.
	commitLeaderEpoch = 6
)

// offsetCommit collects the valid offsets of an OffsetCommit or TxnOffsetCommit request.
type offsetCommit struct {
	group       string
	now         time.Time
	topics      Topics
	version     uint64 // of topics
	maxMetadata int

	records []record
	codes   []*int16 // for each record, the error code of its partition in the response
}

func (l *Leader) newOffsetCommit(now time.Time, group string) *offsetCommit {
	if l.env.CorrectTime != nil { // or a later coordinator could take the offsets for expired
		now = l.env.CorrectTime(now)
	}
	topics := l.env.Topics()
	return &offsetCommit{
		group: group, now: now, topics: topics, version: topics.Version(),
		maxMetadata: l.env.Config.OffsetMetadataMaxBytes,
	}
}

// commitTopic is a topic of an offsetCommit.
type commitTopic struct {
	name       string
	id         [16]byte
	partitions int32
	err        *kerr.Error // the topic is unknown
}

func (c *offsetCommit) topic(name string, id [16]byte, byID bool) (t commitTopic) {
	t.name, t.id, t.partitions, t.err = resolve(c.topics, name, id, byID)
	return t
}

// add adds a record for an offset if it is valid, and otherwise sets errorCode.
func (c *offsetCommit) add(t commitTopic, partition int32, o Offset, metadata *string, errorCode *int16) {
	switch {
	case t.err != nil:
		*errorCode = t.err.Code
	case partition < 0 || partition >= t.partitions:
		*errorCode = kerr.UnknownTopicOrPartition.Code
	case javaLength(metadata) > c.maxMetadata:
		*errorCode = kerr.OffsetMetadataTooLarge.Code
	default:
		o.TopicID, o.CommitTime = t.id, c.now.UnixMilli()
		if metadata != nil {
			o.Metadata = *metadata
		}
		c.records = append(c.records, offsetCommitted{c.group, t.name, partition, o, c.version})
		c.codes = append(c.codes, errorCode)
	}
}

// finisher returns a function that sets the error code of each valid offset, and then replies.
func (c *offsetCommit) finisher(resp kmsg.Response, reply Reply) func(*kerr.Error) {
	codes := c.codes
	return func(err *kerr.Error) {
		for _, errorCode := range codes {
			*errorCode = code(err)
		}
		reply(resp)
	}
}

func (l *Leader) commitOffsets(now time.Time, req *kmsg.OffsetCommitRequest, reply Reply) {
	c := l.newOffsetCommit(now, req.Group)
	finish := c.finisher(c.addRequest(req), reply)
	if len(c.records) == 0 {
		finish(nil)
		return
	}
	if err := l.validateCommit(now, req); err != nil {
		finish(err)
		return
	}
	l.writeOffsets(now, req.Group, c.records, finish)
}

// writeOffsets writes the records of a commit if the limits allow it. done gets the result.
func (l *Leader) writeOffsets(now time.Time, group string, records []record, done func(*kerr.Error)) {
	if commitBytes(group, records) > l.env.Config.MaxRecordBytes {
		done(kerr.InvalidCommitOffsetSize)
		return
	}
	written, err := l.admitOffsets(now, group, records)
	if err != nil {
		done(err)
		return
	}
	l.write(group, records, true, func(_ time.Time, err *kerr.Error) {
		written()
		done(err)
	})
}

// addRequest adds the offsets of a request. It returns the response, in which the invalid ones have
// an error.
func (c *offsetCommit) addRequest(req *kmsg.OffsetCommitRequest) kmsg.Response {
	resp := kmsg.NewPtrOffsetCommitResponse()
	expire := int64(noTime)
	if req.Version <= commitLastRetention && req.RetentionTimeMillis >= 0 {
		expire = c.now.UnixMilli() + req.RetentionTimeMillis
	}
	for _, rt := range req.Topics {
		if len(rt.Partitions) == 0 {
			continue // as in Kafka, the response leaves the topic out
		}
		topic := c.topic(rt.Topic, rt.TopicID, req.Version >= commitTopicID)
		t := kmsg.OffsetCommitResponseTopic{Topic: rt.Topic, TopicID: rt.TopicID}
		t.Partitions = make([]kmsg.OffsetCommitResponseTopicPartition, len(rt.Partitions))
		for i, rp := range rt.Partitions {
			t.Partitions[i].Partition = rp.Partition
			o := Offset{Offset: rp.Offset, LeaderEpoch: -1, ExpireTime: expire}
			if req.Version >= commitLeaderEpoch {
				o.LeaderEpoch = rp.LeaderEpoch
			}
			c.add(topic, rp.Partition, o, rp.Metadata, &t.Partitions[i].ErrorCode)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// offsetOverhead is an upper bound for the size of a commit record without its strings.
const offsetOverhead = 96

// commitBytes returns an upper bound for the size of the records of a commit. It can be much larger
// than the request, which may name the same partition many times.
func commitBytes(group string, records []record) int {
	n := len(records) * (offsetOverhead + len(group))
	for _, r := range records {
		switch r := r.(type) {
		case offsetCommitted:
			n += len(r.topic) + len(r.offset.Metadata)
		case offsetPending:
			n += len(r.topic) + len(r.offset.Metadata)
		}
	}
	return n
}

// resolve finds a topic by its id if byID is set, else by its name.
func resolve(topics Topics, name string, id [16]byte, byID bool) (string, [16]byte, int32, *kerr.Error) {
	if byID {
		name, partitions, ok := topics.ByID(id)
		if !ok {
			return "", id, 0, kerr.UnknownTopicID
		}
		return name, id, partitions, nil
	}
	id, partitions, ok := topics.ByName(name)
	if !ok {
		return name, id, 0, kerr.UnknownTopicOrPartition
	}
	return name, id, partitions, nil
}

// validateCommit checks that the committer may commit: a member of the current generation, or, with
// generation -1, anyone while the group has no members. A commit restarts the member's session.
func (l *Leader) validateCommit(now time.Time, req *kmsg.OffsetCommitRequest) *kerr.Error {
	if g := l.epochGroup(req.Group); g != nil {
		return l.validateEpochCommit(g, req)
	}
	g := l.findClassic(req.Group)
	if g == nil {
		switch {
		case l.shares[req.Group] != nil:
			return kerr.GroupIDNotFound // share groups have no committed offsets
		case req.Generation < 0:
			return nil // the commit creates a simple group
		case req.Version >= commitGroupIDNotFound:
			return kerr.GroupIDNotFound
		default:
			return kerr.IllegalGeneration
		}
	}
	if req.Generation < 0 && g.state == stateEmpty {
		return nil
	}
	if req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil {
		return kerr.UnknownMemberID
	}
	m, err := g.validate(req.MemberID, req.InstanceID)
	if err != nil {
		return err
	}
	switch {
	case req.Generation != g.generation:
		return kerr.IllegalGeneration
	case g.state == stateCompletingRebalance:
		return kerr.RebalanceInProgress
	}
	l.restartSession(m, now)
	return nil
}

// javaLength returns the length of a string in UTF-16 code units, as String.length does in Java.
// Kafka's limits count these.
func javaLength(s *string) (n int) {
	if s == nil {
		return 0
	}
	for _, r := range *s {
		n += max(utf16.RuneLen(r), 1)
	}
	return n
}
