package deadletter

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

// ParseOrigin is the inverse of String.
func ParseOrigin(text string) (o Origin, ok bool) {
	var id []byte
	if _, err := fmt.Sscanf(text, "%x/%d@%d:%d", &id, &o.Partition, &o.Offset, &o.Sent); err != nil || len(id) != len(o.Topic) {
		return Origin{}, false
	}
	o.Topic = [16]byte(id)
	return o, true
}
