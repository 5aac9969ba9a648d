package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
)

// describeShareOffsets answers DescribeShareGroupOffsets for one group, req.Groups[0], with its
// partitions but without offsets. The host gets the offsets from the partitions' leaders. A topic
// without an id does not exist. As in Kafka, a group that does not exist has no offsets, and there
// is no error.
func (l *Leader) describeShareOffsets(req *kmsg.DescribeShareGroupOffsetsRequest) kmsg.Response {
	asked := req.Groups[0]
	if l.awaitsMetadata(asked.GroupID) {
		return parts.Refuse(req, kerr.CoordinatorLoadInProgress)
	}
	resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
	d := kmsg.NewDescribeShareGroupOffsetsResponseGroup()
	d.GroupID = asked.GroupID
	d.Topics = []kmsg.DescribeShareGroupOffsetsResponseGroupTopic{}
	add := func(name string, id topicID, partitions []int32) {
		t := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopic()
		t.Topic, t.TopicID = name, id
		for _, partition := range partitions {
			p := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopicPartition()
			p.Partition, p.StartOffset = partition, -1
			t.Partitions = append(t.Partitions, p)
		}
		d.Topics = append(d.Topics, t)
	}
	topics := l.env.Topics()
	for _, t := range asked.Topics {
		id, _, _ := topics.ByName(t.Topic)
		add(t.Topic, id, t.Partitions)
	}
	if g := l.shares[asked.GroupID]; g != nil && asked.Topics == nil {
		for _, id := range sortedTopics(g.partitions[shareInitialized]) {
			if name, _, ok := topics.ByID(id); ok {
				add(name, id, g.partitions[shareInitialized][id])
			}
		}
	}
	resp.Groups = append(resp.Groups, d)
	return resp
}

// altering is an AlterShareGroupOffsets request in progress.
type altering struct {
	resp    *kmsg.AlterShareGroupOffsetsResponse
	reply   Reply
	task    ShareTask
	results []*kmsg.AlterShareGroupOffsetsResponseTopicPartition // elements of resp for the partitions of task
}

func (a *altering) refuse(r *refusal) {
	resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	resp.ErrorCode, resp.ErrorMessage = r.err.Code, &r.message
	a.reply(resp)
}

// alterShareOffsets answers AlterShareGroupOffsets: it sets the start offsets of share partitions.
// The group must have no members. It is created if it does not exist.
func (l *Leader) alterShareOffsets(now time.Time, req *kmsg.AlterShareGroupOffsetsRequest, reply Reply) {
	a := &altering{resp: kmsg.NewPtrAlterShareGroupOffsetsResponse(), reply: reply, task: ShareTask{Kind: AlterShare}}
	c, r := l.shareGroupToAlter(now, req.GroupID)
	if r != nil {
		a.refuse(r)
		return
	}
	a.resolve(req, l.env.Topics())
	if len(a.task.Partitions) == 0 {
		reply(a.resp)
		return
	}
	g := c.group
	topics := map[topicID]int32{}
	for _, p := range a.task.Partitions {
		if g.partitionState(p.Topic, p.Partition) == shareDeleting {
			a.refuse(refuse(kerr.CoordinatorLoadInProgress, "Offsets of group %s are being deleted.", g.id))
			return
		}
		_, topics[p.Topic], _ = l.env.Topics().ByID(p.Topic)
	}
	l.shares[g.id] = g
	c.addPartitions(topics) // all partitions of the topics, or the others would count as new partitions later, see isGrowth
	l.runAwaitedTask(c, &a.task, func(errs []*kerr.Error, err *kerr.Error) {
		if err != nil {
			a.refuse(refuse(err, "%s", err.Description))
			return
		}
		for i, err := range errs {
			if err != nil {
				setAlterError(a.results[i], err)
			}
		}
		a.reply(a.resp)
	})
}

// shareGroupToAlter returns a share group without members. It creates the group if it does not
// exist.
func (l *Leader) shareGroupToAlter(now time.Time, id string) (*shareChange, *refusal) {
	switch g := l.shares[id]; {
	case id == "":
		return nil, refuse(kerr.InvalidGroupID, "%s", kerr.InvalidGroupID.Description)
	case g == nil:
		return l.createShareGroup(id, now)
	case len(g.members) > 0:
		return nil, refuse(kerr.NonEmptyGroup, "%s", kerr.NonEmptyGroup.Description)
	default:
		return l.shareChange(g), nil
	}
}

// earliestOffset means the first offset of a partition, as in ListOffsets. -1 means its end.
// Kafka's clients do not send them: they look up the offsets first.
const earliestOffset = -2

// resolve fills the response and the task. If a partition is repeated, its last offset counts.
func (a *altering) resolve(req *kmsg.AlterShareGroupOffsetsRequest, topics Topics) {
	a.resp.Topics = make([]kmsg.AlterShareGroupOffsetsResponseTopic, len(req.Topics))
	known := map[SharePartition]int{}
	for i, rt := range req.Topics {
		id, partitions, _ := topics.ByName(rt.Topic)
		t := &a.resp.Topics[i]
		t.Topic, t.TopicID = rt.Topic, id
		t.Partitions = make([]kmsg.AlterShareGroupOffsetsResponseTopicPartition, len(rt.Partitions))
		for j, rp := range rt.Partitions {
			place := &t.Partitions[j]
			place.Partition = rp.Partition
			p := SharePartition{id, rp.Partition}
			n, again := known[p]
			switch {
			case rp.Partition < 0 || rp.Partition >= partitions:
				setAlterError(place, kerr.UnknownTopicOrPartition)
			case rp.StartOffset < earliestOffset:
				setAlterError(place, kerr.InvalidRequest)
			case again:
				a.task.Starts[n] = rp.StartOffset
			default:
				known[p] = len(a.results)
				a.task.Partitions = append(a.task.Partitions, p)
				a.task.Starts = append(a.task.Starts, rp.StartOffset)
				a.results = append(a.results, place)
			}
		}
	}
}

func setAlterError(p *kmsg.AlterShareGroupOffsetsResponseTopicPartition, err *kerr.Error) {
	p.ErrorCode, p.ErrorMessage = err.Code, kmsg.StringPtr(err.Description)
}

// deleteShareOffsets answers DeleteShareGroupOffsets for a group without members. If the group
// subscribes to the topics again, it starts as in new topics.
func (l *Leader) deleteShareOffsets(req *kmsg.DeleteShareGroupOffsetsRequest, reply Reply) {
	refuse := func(r *refusal) {
		resp := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
		resp.ErrorCode, resp.ErrorMessage = r.err.Code, &r.message
		reply(resp)
	}
	g, r := l.shareGroupToReset(req.GroupID)
	if r != nil {
		refuse(r)
		return
	}
	resp := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
	known := g.topics()
	var doomed []topicID
	for _, rt := range req.Topics {
		t := kmsg.NewDeleteShareGroupOffsetsResponseTopic()
		t.Topic = rt.Topic
		id, _, ok := l.env.Topics().ByName(rt.Topic)
		switch {
		case !ok:
			setDeleteError(&t, kerr.UnknownTopicOrPartition, kerr.UnknownTopicOrPartition.Description)
		case !slices.Contains(known, id):
			setDeleteError(&t, kerr.UnknownTopicOrPartition, "There is no offset information to delete.")
		default:
			t.TopicID = id
			doomed = append(doomed, id)
		}
		resp.Topics = append(resp.Topics, t)
	}
	if len(doomed) == 0 {
		reply(resp)
		return
	}
	l.deletePartitions(g, doomed, func(failed map[topicID]*kerr.Error, err *kerr.Error) {
		if err != nil {
			refuse(&refusal{err, err.Description})
			return
		}
		for i := range resp.Topics {
			if t := &resp.Topics[i]; failed[t.TopicID] != nil {
				setDeleteError(t, failed[t.TopicID], failed[t.TopicID].Description)
			}
		}
		reply(resp)
	})
}

// shareGroupToReset returns an existing share group without members.
func (l *Leader) shareGroupToReset(id string) (*shareGroup, *refusal) {
	switch g := l.shares[id]; {
	case id == "":
		return nil, refuse(kerr.InvalidGroupID, "%s", kerr.InvalidGroupID.Description)
	case g == nil:
		return nil, l.notFound(id, shareType)
	case len(g.members) > 0:
		return nil, refuse(kerr.NonEmptyGroup, "%s", kerr.NonEmptyGroup.Description)
	case l.awaitsMetadata(id):
		return nil, refuseForMetadata()
	default:
		return g, nil
	}
}

func setDeleteError(t *kmsg.DeleteShareGroupOffsetsResponseTopic, err *kerr.Error, message string) {
	t.ErrorCode, t.ErrorMessage = err.Code, &message
}
