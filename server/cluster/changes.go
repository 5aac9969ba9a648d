package cluster

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"weak"

	"balsa/internal/distinct"
)

// TopicChange is the difference of a topic between two images.
type TopicChange struct {
	Before *Topic // nil: the topic was created
	After  *Topic // nil: the topic was deleted
}

// Partitions returns the number of partitions before or after the change, whichever is larger.
func (c TopicChange) Partitions() int {
	n := 0
	for _, t := range []*Topic{c.Before, c.After} {
		if t != nil {
			n = max(n, len(t.Partitions))
		}
	}
	return n
}

// ChangedTopics returns the topics that differ between two images. If after was made from before by
// a few entries, it looks only at the topics that these changed. Otherwise it compares one pointer
// for each topic.
//
// The order is that of the entries in the first case, and that of the ids in the second. So brokers
// open new replicas in the same order, however many entries each of them takes at once.
func ChangedTopics(before, after *Image) []TopicChange {
	var changes []TopicChange
	add := func(id TopicID) {
		if old, now := before.Topics[id], after.Topics[id]; old != now {
			changes = append(changes, TopicChange{old, now})
		}
	}
	if touched, known := after.touchedSince(before); known {
		for _, id := range touched {
			add(id)
		}
		return changes
	}
	for id := range after.Topics {
		add(id)
	}
	for id := range before.Topics {
		if after.Topics[id] == nil {
			add(id)
		}
	}
	slices.SortFunc(changes, func(a, b TopicChange) int {
		return bytes.Compare(cmp.Or(a.After, a.Before).ID[:], cmp.Or(b.After, b.Before).ID[:])
	})
	return changes
}

// history tells which topics the last entries may have changed, one entry after another. It keeps no
// earlier image in memory.
type history struct {
	from   weak.Pointer[Image]
	topics []TopicID
	before *history // nil: unknown
	length int      // in entries, from here back
}

const (
	// maxHistory bounds the length. Readers of the image are rarely more than a few entries behind.
	maxHistory = 32
	// maxTouched bounds the topics of one entry. For more, comparing all topics costs little more.
	maxTouched = 1000
)

// next returns the history of the image that records make from img.
func (img *Image) next(records []Record) *history {
	h := &history{from: weak.Make(img), length: 1}
	for _, r := range records {
		switch r := r.(type) {
		case TopicCreated:
			h.topics = append(h.topics, r.Topic.ID)
		case TopicDeleted:
			h.topics = append(h.topics, r.ID)
		case PartitionsAdded:
			h.topics = append(h.topics, r.Topic)
		case PartitionChanged:
			h.topics = append(h.topics, r.Topic)
		case ConfigChanged:
			if r.Scope == ScopeTopic {
				h.topics = append(h.topics, r.Topic)
			}
		}
	}
	if len(h.topics) > maxTouched {
		return nil
	}
	if img.last != nil && img.last.length < maxHistory {
		h.before, h.length = img.last, img.last.length+1
	}
	return h
}

// touchedSince returns the topics that may differ from an earlier image, in the order of their
// first changes. known is false if img was not made from that image, or by too many entries.
func (img *Image) touchedSince(before *Image) (touched []TopicID, known bool) {
	var newestFirst []TopicID
	from := weak.Make(before)
	for h := img.last; h != nil; h = h.before {
		for _, id := range slices.Backward(h.topics) {
			newestFirst = append(newestFirst, id)
		}
		if h.from != from {
			continue
		}
		seen := distinct.Set[TopicID]{}
		for _, id := range slices.Backward(newestFirst) {
			if seen.Add(id) {
				touched = append(touched, id)
			}
		}
		return touched, true
	}
	return nil, img == before
}

// SameBrokerConfigs reports whether all dynamic broker configs are equal in both images. If not,
// the effective configuration of any topic may differ.
func SameBrokerConfigs(a, b *Image) bool {
	return maps.EqualFunc(a.BrokerConfigs, b.BrokerConfigs, maps.Equal)
}
