package group

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
	"balsa/protocol/rules/bounds"
)

// The memory of things without their strings, in bytes.
const (
	groupBytes  = 512
	memberBytes = 1024
	offsetBytes = 96
	topicBytes  = 256 // a map for the partitions of one topic
	// targetPartitionBytes is for a partition or task in the target, in its member, and in the index
	// of owners.
	targetPartitionBytes = 64
	// sharePartitionBytes is mostly the memory that the partition's replicas need for the group.
	sharePartitionBytes = 1024
)

// recountBytes is how many bytes of records about members make their tally outdated. A request does
// not tell how large the assignments will be that it causes.
const recountBytes = 4 << 20

// tallies limit the memory of a shard's groups. Offsets and members count apart, so that consumers
// can still join a group of a user with too many offsets.
type tallies struct {
	offsets, members *bounds.Tally
	written          int // see recountBytes
}

func (l *Leader) newTallies() tallies {
	return tallies{
		offsets: l.env.Bounds.Tally(bounds.Offsets, l.countOffsets),
		members: l.env.Bounds.Tally(bounds.Members, l.countMembers),
	}
}

func (t *tallies) wrote(records [][]byte) {
	for _, r := range records {
		t.written += len(r)
	}
	if t.written >= recountBytes {
		t.written = 0
		t.members.Outdate()
	}
}

func (l *Leader) userOf(group string) string {
	return l.env.Bounds.UserOf(bounds.Group, group)
}

// offsetSize returns the size of an offset. A snapshot repeats the names with each offset. Metadata
// counts in steps, so that a consumer at the limit can still commit another number in it.
func offsetSize(group, topic string, o Offset) int64 {
	return int64(offsetBytes + (len(group)+len(topic))/offsetBytes*offsetBytes + len(o.Metadata)/offsetBytes*offsetBytes)
}

func (l *Leader) countOffsets(add func(user string, n int64)) {
	for id, g := range l.state.groups {
		n := int64(groupBytes + len(id))
		for topic, partitions := range g.offsets {
			n += topicBytes
			for _, o := range partitions {
				n += offsetSize(id, topic, o)
			}
		}
		for topic, partitions := range g.pending {
			for _, pending := range partitions {
				for _, p := range pending {
					n += offsetSize(id, topic, p.offset)
				}
			}
		}
		add(l.userOf(id), n)
	}
}

// admitOffsets accepts the records of a commit. One that only replaces offsets always passes. Call
// written when the outcome of the write is known.
func (l *Leader) admitOffsets(now time.Time, group string, records []record) (written func(), err *kerr.Error) {
	g, n := l.state.groups[group], int64(0)
	if g == nil {
		g, n = &stored{}, int64(groupBytes+len(group))
	}
	topic := ""
	for _, r := range records {
		c, committed := r.(offsetCommitted)
		if !committed {
			c = r.(offsetPending).offsetCommitted
		}
		if c.topic != topic && g.offsets[c.topic] == nil {
			n += topicBytes
		}
		topic = c.topic
		growth := offsetSize(group, topic, c.offset)
		// The offset of one transaction counts as a replacement, too, because it soon is one.
		if old, ok := g.offset(topic, c.partition); ok && (committed || len(g.pending[topic][c.partition]) <= 1) {
			growth -= offsetSize(group, topic, old)
		}
		n += max(growth, 0) // a request may name a partition twice
	}
	if n == 0 {
		return func() {}, nil
	}
	written, refused := l.tallies.offsets.Take(now, l.userOf(group), n)
	if refused != nil {
		return nil, kerr.PolicyViolation
	}
	return written, nil
}

func (l *Leader) countMembers(add func(user string, n int64)) {
	for id, g := range l.classics {
		n := len(g.pending)*memberBytes + len(g.protocolType)
		for member := range g.pending {
			n += len(member)
		}
		for _, m := range g.members {
			n += memberBytes + len(m.id) + len(m.client.ID) + length(m.instanceID) + m.size() + len(m.assignment)
		}
		add(l.userOf(id), int64(n))
	}
	for id, g := range l.consumers {
		add(l.userOf(id), recordsSize(g.records(id), len(g.members))+g.targetBytes)
	}
	for id, g := range l.shares {
		n := recordsSize(g.records(id), len(g.members))
		for _, topics := range g.partitions {
			for _, partitions := range topics {
				n += int64(len(partitions)) * sharePartitionBytes
			}
		}
		add(l.userOf(id), n)
	}
	for id, g := range l.streams {
		add(l.userOf(id), recordsSize(g.records(id), len(g.members))+g.targetBytes)
	}
}

// sizeOfTargets estimates the memory of a group's assignments. It depends on the assigned partitions
// only, so a rebalance adds nothing.
func sizeOfTargets[K comparable](targets iter.Seq[partitionSet[K]]) int64 {
	topics, partitions := map[K]bool{}, 0
	for target := range targets {
		for topic := range target {
			topics[topic] = true
			partitions += len(target[topic])
		}
	}
	return int64(len(topics)*topicBytes + partitions*targetPartitionBytes)
}

// admitTargets accepts a new size of a group's assignments, and stores it in *size. An assignment
// grows with its topics, so the size of a request says nothing about it.
func (l *Leader) admitTargets(now time.Time, group string, size *int64, next int64) *refusal {
	written, err := l.tallies.members.Take(now, l.userOf(group), next-*size)
	if err != nil {
		return refuse(kerr.GroupMaxSizeReached, "%v", err)
	}
	written()
	*size = next
	return nil
}

// recordsSize estimates the memory of a group from the records that store it.
func recordsSize[R record](records []R, members int) int64 {
	n := members * memberBytes
	for _, r := range records {
		n += len(encodeRecord(r))
	}
	return int64(n)
}

func length(s *string) int {
	if s == nil {
		return 0
	}
	return len(*s)
}

// refuseMember returns the answer to a request that would take a user's groups or members beyond
// their limit, or nil if it may go on.
func (l *Leader) refuseMember(now time.Time, client Client, req kmsg.Request) kmsg.Response {
	group, growth := l.memberGrowth(client, req)
	if growth <= 0 {
		return nil
	}
	user, written, err := l.userOf(group), func() {}, error(nil)
	if !l.exists(group) {
		written, err = l.tallies.offsets.Take(now, user, int64(groupBytes+len(group)))
	}
	if err == nil {
		written()
		written, err = l.tallies.members.Take(now, user, int64(growth))
	}
	if err == nil {
		written() // the Leader's copy of a group is ahead of its records
		return nil
	}
	resp, message := parts.Refuse(req, kerr.GroupMaxSizeReached), new(err.Error())
	switch resp := resp.(type) {
	case *kmsg.ConsumerGroupHeartbeatResponse:
		resp.ErrorMessage = message
	case *kmsg.ShareGroupHeartbeatResponse:
		resp.ErrorMessage = message
	case *kmsg.StreamsGroupHeartbeatResponse:
		resp.ErrorMessage = message
	case *kmsg.AlterShareGroupOffsetsResponse:
		resp.ErrorMessage = message
	}
	return resp
}

// memberGrowth estimates by how many bytes a request makes the members of its group grow. A member
// that stays, or joins again as it was, adds nothing.
func (l *Leader) memberGrowth(client Client, request kmsg.Request) (group string, growth int) {
	// of takes the size of the metadata, and that of the other fields of a new member.
	of := func(group, member string, epoch int32, size, joining int) (string, int) {
		old, known := l.memberSize(group, member)
		switch {
		case epoch < 0, epoch > 0 && !known, size > l.env.Config.MaxMemberBytes: // it leaves, or is refused
			return group, 0
		case known:
			return group, size - old
		}
		return group, memberBytes + len(member) + len(client.ID) + size + joining
	}
	switch req := request.(type) {
	case *kmsg.JoinGroupRequest:
		return of(req.Group, req.MemberID, 0, protocolsSize(req.Protocols), length(req.InstanceID)+len(req.ProtocolType))
	case *kmsg.ConsumerGroupHeartbeatRequest:
		size := namesSize(req.SubscribedTopicNames) + length(req.SubscribedTopicRegex)
		return of(req.Group, req.MemberID, req.MemberEpoch, size, length(req.InstanceID)+length(req.RackID))
	case *kmsg.ShareGroupHeartbeatRequest:
		size := namesSize(req.SubscribedTopicNames)
		group, growth = of(req.GroupID, req.MemberID, req.MemberEpoch, size, length(req.RackID))
		if req.MemberEpoch >= 0 {
			growth = max(growth, 0) + l.shareGrowth(group, l.uncheckedShareTopics(req)...)
		}
		return group, growth
	case *kmsg.StreamsGroupHeartbeatRequest:
		joining := topologySize(req.Topology) + length(req.ProcessID) + length(req.RackID)
		return of(req.Group, req.MemberID, req.MemberEpoch, tagsSize(req.ClientTags), joining)
	case *kmsg.SyncGroupRequest:
		return req.Group, l.assignmentGrowth(req)
	case *kmsg.AlterShareGroupOffsetsRequest:
		for i := range req.Topics {
			growth += l.shareGrowth(req.GroupID, req.Topics[i].Topic)
		}
		if !l.exists(req.GroupID) {
			growth++ // it creates the group
		}
		return req.GroupID, growth
	}
	return "", 0
}

// uncheckedShareTopics returns the topics in which a heartbeat can find new partitions: those that
// it names, and those of all other members if the metadata has changed.
func (l *Leader) uncheckedShareTopics(req *kmsg.ShareGroupHeartbeatRequest) []string {
	g := l.shares[req.GroupID]
	if g == nil || g.version == l.env.Topics().Version() {
		return req.SubscribedTopicNames
	}
	names := map[string]bool{}
	for id, m := range g.members {
		if id != req.MemberID || req.SubscribedTopicNames == nil {
			for _, name := range m.topics {
				names[name] = true
			}
		}
	}
	for _, name := range req.SubscribedTopicNames {
		names[name] = true
	}
	return slices.Collect(maps.Keys(names))
}

// shareGrowth returns the size of those partitions of the topics that are new to a share group.
func (l *Leader) shareGrowth(group string, names ...string) (n int) {
	g := l.shares[group]
	counted := map[topicID]bool{}
	for _, name := range names {
		id, partitions, ok := l.env.Topics().ByName(name)
		if !ok || counted[id] {
			continue
		}
		counted[id] = true
		if g != nil {
			partitions -= int32(g.knownPartitions(id))
		}
		n += int(max(partitions, 0)) * sharePartitionBytes
	}
	return n
}

// assignmentGrowth compares the assignments of a classic group's leader with the stored ones.
func (l *Leader) assignmentGrowth(req *kmsg.SyncGroupRequest) (n int) {
	if g := l.classics[req.Group]; g == nil || g.leader != req.MemberID {
		return 0
	}
	for i := range req.GroupAssignment {
		n += len(req.GroupAssignment[i].MemberAssignment)
	}
	if n > l.env.Config.MaxRecordBytes {
		return 0 // it is refused
	}
	if s := l.state.groups[req.Group]; s != nil && s.membership != nil {
		for i := range s.membership.Members {
			n -= len(s.membership.Members[i].Assignment)
		}
	}
	return n
}

// memberSize returns the size of a member's metadata. known is false if there is no such member.
func (l *Leader) memberSize(group, id string) (size int, known bool) {
	if g := l.classics[group]; g != nil && g.byID[id] != nil {
		return g.byID[id].size(), true
	}
	if g := l.consumers[group]; g != nil && g.members[id] != nil {
		return g.members[id].size(), true
	}
	if g := l.shares[group]; g != nil && g.members[id] != nil {
		return namesSize(g.members[id].topics), true
	}
	if g := l.streams[group]; g != nil && g.members[id] != nil {
		return g.members[id].size(), true
	}
	return 0, false
}
