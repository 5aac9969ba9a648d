package metadata

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"

	"balsa/internal/wire"
	"balsa/protocol/rules/routing"
)

// OnlyExclusive reports whether the records between two images concern nothing but exclusive queues.
func OnlyExclusive(before, after *Image, records []Record) bool {
	for _, r := range records {
		if !before.concernsExclusive(r) && !after.concernsExclusive(r) {
			return false
		}
	}
	return true
}

func (img *Image) concernsExclusive(r Record) bool {
	var id TopicID
	var name string
	switch r := r.(type) {
	case TopicCreated:
		id = r.Topic.ID
	case TopicDeleted:
		id = r.ID
	case ConfigChanged:
		id, name = r.Topic, r.Group
	case ownerChanged:
		name = r.group
	case routingChanged:
		switch e := r.change.Entry.(type) {
		case *routing.Queue:
			name = e.Name.Topic()
		case *routing.Consumer:
			name = e.Queue.Topic()
		case *routing.Binding:
			if !e.ToExchange {
				name = e.Target().Topic()
			}
		}
	}
	if t := img.TopicByID(id); t != nil {
		name = t.Name
	}
	return name != "" && img.Routing.Queue(name).IsExclusive()
}

// ReadSnapshotTopics returns the topics of a snapshot. They come early, so it leaves most of the
// snapshot unread, and cannot verify the checksum.
func ReadSnapshotTopics(r *bufio.Reader) (topics []Topic, err error) {
	const headerLen = 1 + 8 // the format and the version
	if _, err := r.Discard(headerLen); err != nil {
		return nil, err
	}
	var body bytes.Buffer
	left, err := binary.ReadUvarint(r)
	for ; left > 0 && err == nil; left-- {
		var head [2]byte // the kind and its version
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return nil, err
		}
		kind := recordKind(head[0])
		switch kind {
		case kindClusterIDSet, kindBrokerUnregistered, kindBrokerRegistered, kindTopicCreated, kindPartitionChanged:
		default:
			return topics, nil
		}
		var length uint64
		if length, err = binary.ReadUvarint(r); err == nil {
			body.Reset()
			_, err = io.CopyN(&body, r, int64(min(length, math.MaxInt32)))
		}
		if err == nil && kind == kindTopicCreated {
			d := wire.Decoder{B: body.Bytes()}
			topics = append(topics, TopicCreated{}.fields(d.Fields()).(TopicCreated).Topic)
			err = d.End()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read the topics of a metadata snapshot: %w", err)
	}
	return topics, nil
}
