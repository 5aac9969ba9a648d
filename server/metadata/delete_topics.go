package metadata

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
	"balsa/server/metadata/owner"
)

// deleteTopics answers DeleteTopics. Versions up to 5 name topics, later ones may also give their
// ids.
func (d *Decider) deleteTopics(img *Image, req *kmsg.DeleteTopicsRequest) Decision {
	resp := req.ResponseKind().(*kmsg.DeleteTopicsResponse)
	resp.Topics = []kmsg.DeleteTopicsResponseTopic{}
	wanted := req.Topics
	if req.Version < 6 {
		wanted = make([]kmsg.DeleteTopicsRequestTopic, len(req.TopicNames))
		for i := range req.TopicNames {
			wanted[i].Topic = &req.TopicNames[i]
		}
	}
	duplicates := countDeletes(img, wanted)
	var records []Record
	var deleted []string
	groups := deletedGroups{}
	for i := range wanted {
		id, f := d.topicToDelete(img, req.Version, &wanted[i])
		if f == nil && duplicates[id] > 1 {
			f = failf(kerr.InvalidRequest, "The topic is named more than once in the request.")
		}
		r := kmsg.NewDeleteTopicsResponseTopic()
		r.Topic, r.TopicID, r.ErrorCode, r.ErrorMessage = wanted[i].Topic, wanted[i].TopicID, f.code(), f.text()
		if f == nil {
			name := img.TopicByID(id).Name
			r.Topic, r.TopicID = &name, id
			records = append(records, img.topicDeletion(img.TopicByID(id))...)
			deleted = append(deleted, name)
			groups.add(name, queueing.ParseDeletedGroups(protocol.BytesTag(&wanted[i].UnknownTags, tagged.Groups)))
		}
		resp.Topics = append(resp.Topics, r)
	}
	records = append(records, routingRecords(img.Routing.TopicsDeleted(deleted))...)
	records = append(records, groups.records(img)...)
	return Decision{Records: records, Response: resp}
}

// topicDeletion returns the records that delete a topic and its schedules. A declared queue also
// loses the configs and owners of its group, because no client would remove them.
func (img *Image) topicDeletion(t *Topic) []Record {
	records := []Record{TopicDeleted{ID: t.ID}}
	if q := img.Routing.Queue(t.Name); q == nil || q.IsStream() {
		return append(records, img.deleteSchedules(t.Name)...)
	}
	return append(records, img.groupDeletion(t.Name, t.Name)...)
}

// groupDeletion returns the records that remove the configs and owners of a deleted topic's group.
func (img *Image) groupDeletion(name, topic string) []Record {
	group := resource{scope: ScopeGroup, group: name, set: img.GroupConfigs(name)}
	owners := maps.Clone(img.Owners(name)) // its holds on other topics last as long as the group
	maps.DeleteFunc(owners, func(key owner.Key, _ owner.Owner) bool {
		return key.Topic == topic || key.Kind == owner.Route || key.Kind == owner.Schedule
	})
	return append(group.changes(nil), ownerRecords(name, img.Owners(name), owners)...)
}

// deletedGroups has the groups of tagged.Groups by name, each once.
type deletedGroups map[string]deletedGroup

type deletedGroup struct {
	own    bool
	topics []string
}

func (all deletedGroups) add(topic string, named queueing.DeletedGroups) {
	for i, name := range slices.Concat(named.Own, named.Others) {
		all[name] = deletedGroup{all[name].own || i < len(named.Own), append(all[name].topics, topic)}
	}
}

func (all deletedGroups) records(img *Image) (records []Record) {
	for _, name := range sortedKeys(all) {
		if all[name].own {
			records = append(records, img.groupDeletion(name, all[name].topics[0])...)
			continue
		}
		group := resource{scope: ScopeGroup, group: name, set: img.GroupConfigs(name)}
		kept := maps.Clone(group.set)
		for _, topic := range all[name].topics {
			delete(kept, ShareFilterPrefix+topic)
			delete(kept, keylimit.PausedPrefix+topic)
		}
		records = append(records, group.changes(kept)...)
	}
	return records
}

// countDeletes counts the occurrences of each topic in the request, by name or id.
func countDeletes(img *Image, wanted []kmsg.DeleteTopicsRequestTopic) map[TopicID]int {
	n := make(map[TopicID]int, len(wanted))
	for _, w := range wanted {
		if t := wantedTopic(img, w); t != nil {
			n[t.ID]++
		}
	}
	return n
}

// wantedTopic returns the topic with the given name, or with the given id if there is no name.
func wantedTopic(img *Image, w kmsg.DeleteTopicsRequestTopic) *Topic {
	if w.Topic != nil {
		return img.Topic(*w.Topic)
	}
	return img.TopicByClientID(w.TopicID)
}

func (d *Decider) topicToDelete(img *Image, version int16, w *kmsg.DeleteTopicsRequestTopic) (TopicID, *failure) {
	hasID := w.TopicID != [16]byte{}
	t := wantedTopic(img, *w)
	switch {
	case !d.resolver.deletesTopics(img) && version < 3:
		return TopicID{}, failf(kerr.InvalidRequest, "Topic deletion is disabled.")
	case !d.resolver.deletesTopics(img):
		return TopicID{}, failf(kerr.TopicDeletionDisabled, "Topic deletion is disabled.")
	case w.Topic != nil && hasID:
		return TopicID{}, failf(kerr.InvalidRequest, "You may not specify both topic name and topic id.")
	case w.Topic == nil && !hasID:
		return TopicID{}, failf(kerr.InvalidRequest, "Neither topic name nor id were specified.")
	case t == nil && hasID:
		return TopicID{}, failf(kerr.UnknownTopicID, "This server does not host this topic ID.")
	case t == nil:
		return TopicID{}, failf(kerr.UnknownTopicOrPartition, "This server does not host this topic-partition.")
	case t.Protected():
		return TopicID{}, internalTopic(t)
	}
	return t.ID, nil
}
