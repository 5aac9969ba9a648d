package group

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"
)

var (
	errBadSubscription = errors.New("not a consumer subscription")
	errBadAssignment   = errors.New("not a consumer assignment")
)

// consumerSubscription is the subscription of a classic consumer (ConsumerProtocolSubscription).
type consumerSubscription struct {
	version int16
	topics  []string
	owned   map[string][]int32
	rackID  *string
}

// parseConsumerSubscription decodes a consumer's subscription. The bytes come from a client:
// invalid ones are an error, and memory use is limited by their length.
func parseConsumerSubscription(b []byte) (consumerSubscription, error) {
	r := clientReader{b: b}
	s := consumerSubscription{version: r.i16()}
	for range r.count(2) {
		s.topics = append(s.topics, r.str())
	}
	r.bytes() // user data, which only other clients read
	if s.version >= 1 {
		s.owned = r.partitions()
	}
	if s.version >= 2 {
		r.i32() // generation
	}
	if s.version >= 3 {
		s.rackID = r.optional()
	}
	if r.failed || s.version < 0 {
		return consumerSubscription{}, errBadSubscription
	}
	return s, nil
}

// parseSubscription returns only the topics of a consumer's subscription. They are encoded in the
// same way in all versions, so this works even if the other fields are invalid.
func parseSubscription(b []byte) ([]string, error) {
	r := clientReader{b: b}
	version := r.i16()
	topics := []string{}
	for range r.count(2) {
		topics = append(topics, r.str())
	}
	if r.failed || version < 0 {
		return nil, errBadSubscription
	}
	return topics, nil
}

// parseAssignment decodes the assignment of a classic consumer (ConsumerProtocolAssignment). Empty
// bytes are an empty assignment.
func parseAssignment(b []byte) (map[string][]int32, error) {
	if len(b) == 0 {
		return nil, nil
	}
	r := clientReader{b: b}
	version := r.i16()
	partitions := r.partitions()
	if r.failed || version < 0 {
		return nil, errBadAssignment
	}
	return partitions, nil
}

// appendAssignment encodes an assignment in a version of the consumer protocol.
func appendAssignment(version int16, partitions map[string][]int32) []byte {
	b := binary.BigEndian.AppendUint16(nil, uint16(version))
	b = binary.BigEndian.AppendUint32(b, uint32(len(partitions)))
	for _, topic := range slices.Sorted(maps.Keys(partitions)) {
		b = binary.BigEndian.AppendUint16(b, uint16(len(topic)))
		b = append(b, topic...)
		b = binary.BigEndian.AppendUint32(b, uint32(len(partitions[topic])))
		for _, p := range partitions[topic] {
			b = binary.BigEndian.AppendUint32(b, uint32(p))
		}
	}
	return binary.BigEndian.AppendUint32(b, 0xffffffff) // no user data
}

// clientReader decodes fields that a client has encoded. After the first failure it returns zero
// values.
type clientReader struct {
	b      []byte
	failed bool
}

func (r *clientReader) take(n int) []byte {
	if n < 0 || n > len(r.b) {
		r.failed, r.b = true, nil
		return nil
	}
	taken := r.b[:n]
	r.b = r.b[n:]
	return taken
}

func (r *clientReader) i16() int16 {
	if b := r.take(2); b != nil {
		return int16(binary.BigEndian.Uint16(b))
	}
	return 0
}

func (r *clientReader) i32() int32 {
	if b := r.take(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (r *clientReader) str() string { return string(r.take(int(r.i16()))) }

func (r *clientReader) optional() *string {
	n := r.i16()
	if n < 0 || r.failed {
		return nil
	}
	s := string(r.take(int(n)))
	return &s
}

func (r *clientReader) bytes() {
	if n := r.i32(); n > 0 {
		r.take(int(n))
	}
}

// count decodes the length of a list. It fails if the remaining bytes cannot hold that many
// elements of at least `least` bytes each.
func (r *clientReader) count(least int) int {
	n := int(r.i32())
	if n < 0 || n > len(r.b)/least {
		r.failed, r.b = true, nil
		return 0
	}
	return n
}

func (r *clientReader) partitions() map[string][]int32 {
	m := map[string][]int32{}
	for range r.count(6) {
		topic := r.str()
		for range r.count(4) {
			m[topic] = append(m[topic], r.i32())
		}
	}
	return m
}
