package metadata

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
)

// createPartitions answers CreatePartitions, which adds partitions to existing topics.
func (d *Decider) createPartitions(img *Image, req *kmsg.CreatePartitionsRequest) Decision {
	resp := req.ResponseKind().(*kmsg.CreatePartitionsResponse)
	resp.Topics = []kmsg.CreatePartitionsResponseTopic{}
	now := newBuilder(img)
	var records []Record
	created, l := 0, d.countLoads(img)
	for t, times := range eachOnce(req.Topics, func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic }) {
		var added PartitionsAdded
		var f *failure
		if times > 1 {
			f = failf(kerr.InvalidRequest, "Duplicate topic name.")
		} else if !protocol.HasTag(&req.UnknownTags, tagged.Mirror) {
			f = refuseMirrorPartitions(img.Topic(t.Topic))
		}
		if f == nil {
			added, f = d.addPartitions(&now.image, l, t, MaxPartitionsPerRequest-created)
		}
		r := kmsg.NewCreatePartitionsResponseTopic()
		r.Topic, r.ErrorCode, r.ErrorMessage = t.Topic, f.code(), f.text()
		resp.Topics = append(resp.Topics, r)
		if f == nil {
			created += len(added.Partitions)
			records = append(records, added)
			now.apply(added)
		}
	}
	if req.ValidateOnly {
		records = nil
	}
	return Decision{Records: records, Response: resp}
}

func (d *Decider) addPartitions(img *Image, l loads, t *kmsg.CreatePartitionsRequestTopic, most int) (PartitionsAdded, *failure) {
	topic := img.Topic(t.Topic)
	if topic == nil {
		return PartitionsAdded{}, failf(kerr.UnknownTopicOrPartition, "This server does not host this topic-partition.")
	}
	if topic.Protected() {
		return PartitionsAdded{}, internalTopic(topic)
	}
	have, want := len(topic.Partitions), int(t.Count)
	more := want - have
	switch {
	case want == have:
		return PartitionsAdded{}, failf(kerr.InvalidPartitions, "Topic already has %d partition(s).", have)
	case want < have:
		return PartitionsAdded{}, failf(kerr.InvalidPartitions,
			"The topic %s currently has %d partition(s); %d would not be an increase.", t.Topic, have, want)
	case more > most:
		return PartitionsAdded{}, tooManyPartitions()
	}
	if f := d.budget.work(int64(more) * partitionWork); f != nil {
		return PartitionsAdded{}, f
	}
	added := PartitionsAdded{Topic: topic.ID, First: int32(have)}
	factor := len(topic.Partitions[0].Target()) // the replication factor after a reassignment in progress
	known := d.knownBrokers(img)
	if t.Assignment == nil {
		if factor > len(d.openBrokers(img)) {
			return PartitionsAdded{}, d.tooManyReplicas(img, factor)
		}
		added.Partitions = d.newPlacer(img, l, topic.Partitions, factor).placeAll(more, factor)
		return added, d.checkCapacity(l, t.Topic, added.Partitions)
	}
	if len(t.Assignment) != more {
		return PartitionsAdded{}, failf(kerr.InvalidReplicaAssignment,
			"Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", more, len(t.Assignment))
	}
	for _, a := range t.Assignment {
		p, f := checkAssignment(a.Replicas, factor, known)
		if f != nil {
			return PartitionsAdded{}, f
		}
		added.Partitions = append(added.Partitions, p)
	}
	for _, p := range added.Partitions {
		l.add(p)
	}
	return added, d.checkCapacity(l, t.Topic, added.Partitions)
}
