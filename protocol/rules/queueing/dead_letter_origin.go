package queueing

import (
	"crypto/sha256"
	"fmt"
)

// Origin says where and when a message was first stored. It stays the same if a dead letter dies
// again.
type Origin struct {
	Topic     [16]byte // the id of a queue, or NameID of another topic
	Partition int32
	Offset    int64
	Sent      int64 // the timestamp of the record, in ms since 1970
}

// NameID returns the id by which an Origin names a topic that is no queue.
func NameID(topic string) [16]byte {
	sum := sha256.Sum256([]byte(topic))
	return [16]byte(sum[:])
}

// String returns the value of OriginHeader.
func (o Origin) String() string {
	return fmt.Sprintf("%x/%d@%d:%d", o.Topic, o.Partition, o.Offset, o.Sent)
}

// parseOrigin is the inverse of String.
func parseOrigin(text string) (o Origin, ok bool) {
	var id []byte
	if _, err := fmt.Sscanf(text, "%x/%d@%d:%d", &id, &o.Partition, &o.Offset, &o.Sent); err != nil || len(id) != len(o.Topic) {
		return Origin{}, false
	}
	o.Topic = [16]byte(id)
	return o, true
}

// OriginIn returns the origin in the headers of a dead letter. Any sender can write OriginHeader. So
// it counts only behind a TopicHeader, which brokers verify, and before the message's own headers.
func OriginIn[H any](headers []H, split func(H) (name string, value []byte)) (o Origin, ok bool) {
	isLetter := false
	for _, h := range headers {
		switch name, value := split(h); {
		case name == UnverifiedHeader || name == TimeHeader:
			return Origin{}, false
		case name == TopicHeader:
			isLetter = len(value) > 0
		case name == OriginHeader && isLetter:
			return parseOrigin(string(value))
		}
	}
	return Origin{}, false
}
