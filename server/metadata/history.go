package metadata

import (
	"slices"
	"weak"

	"balsa/protocol/rules/routing"
)

// history tells what the last entries may have changed, one entry after another. It keeps no earlier
// image in memory. It is immutable.
type history struct {
	from   weak.Pointer[Image]
	topics []TopicID
	names  []string // see ChangedNames
	before *history // nil: unknown
	length int      // in entries, from here back
}

const (
	// maxHistory bounds the length. At the bound, the older half is dropped. Some readers look twice a
	// second, and may then be a hundred entries behind.
	maxHistory = 256
	// maxTouched bounds the topics and the names of one entry. For more, comparing all costs little more.
	maxTouched = 1000
)

// next returns the history of the image that records make from img.
func (img *Image) next(records []Record) *history {
	h := &history{from: weak.Make(img), before: img.last, length: 1}
	for _, r := range records {
		h.note(img, r)
	}
	if len(h.topics) > maxTouched || len(h.names) > maxTouched {
		return nil
	}
	if h.before != nil && h.before.length >= maxHistory {
		h.before = h.before.newest(maxHistory / 2)
	}
	if h.before != nil {
		h.length += h.before.length
	}
	return h
}

// note adds what a record changes in img.
func (h *history) note(img *Image, r Record) {
	topic := func(id TopicID) {
		h.topics = appendOther(h.topics, id)
		if t := img.TopicByID(id); t != nil { // otherwise this entry has created it
			h.names = appendOther(h.names, t.Name)
		}
	}
	switch r := r.(type) {
	case TopicCreated:
		h.topics, h.names = appendOther(h.topics, r.Topic.ID), appendOther(h.names, r.Topic.Name)
	case TopicDeleted:
		topic(r.ID)
	case PartitionsAdded:
		topic(r.Topic)
	case PartitionChanged:
		topic(r.Topic)
	case ConfigChanged:
		if r.Scope == ScopeTopic {
			topic(r.Topic)
		} else if r.Scope == ScopeGroup {
			h.names = appendOther(h.names, r.Group)
		}
	case defaultReplicasSet:
		for _, id := range r.topics {
			topic(id)
		}
	case ownerChanged:
		h.names = appendOther(h.names, r.group)
	case routingChanged:
		switch e := r.change.Entry.(type) {
		case *routing.Queue:
			h.names = appendOther(h.names, e.Name.Topic())
		case *routing.Binding:
			if !e.ToExchange {
				h.names = appendOther(h.names, e.Target().Topic())
			}
		case *routing.Consumer:
			h.names = appendOther(h.names, e.Queue.Topic())
		}
	}
}

// appendOther appends a value unless it is the last one already.
func appendOther[T comparable](list []T, value T) []T {
	if len(list) > 0 && list[len(list)-1] == value {
		return list
	}
	return append(list, value)
}

// newest returns a copy of the last n entries. The history has at least that many.
func (h *history) newest(n int) *history {
	if n == 0 {
		return nil
	}
	short := *h
	short.before, short.length = h.before.newest(n-1), n
	return &short
}

// entriesSince returns the entries that made img from an earlier image, the oldest first. known is false
// if img was not made from that image, or by too many entries.
func (img *Image) entriesSince(before *Image) (entries []*history, known bool) {
	if img == before {
		return nil, true
	}
	from := weak.Make(before)
	for h := img.last; h != nil; h = h.before {
		if entries = append(entries, h); h.from == from {
			slices.Reverse(entries)
			return entries, true
		}
	}
	return nil, false
}
