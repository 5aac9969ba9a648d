package queue

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// Kind decides how the workers treat a message.
type Kind uint8

// The kinds of messages. All but Plain are poison: no worker accepts them, so they must end in the
// dead-letter topic.
const (
	Plain     Kind = iota // can be processed
	Rejected              // every worker rejects it
	Returned              // every worker releases it
	Hanging               // every worker keeps it for longer than the lock lasts
	Deadly                // every worker kills itself
	kindCount             // number of kinds
)

func (k Kind) String() string {
	return [...]string{"plain", "rejected", "returned", "hanging", "deadly"}[k]
}

// Message identifies a message: the Seq-th of its producer, counted from 0.
type Message struct {
	Producer int32
	Seq      int64
	Kind     Kind
	ID       string `json:",omitempty"` // the MessageId of SQS; Kafka has none
}

// Place returns a place for a message of SQS, whose clients see no offsets.
func (m Message) Place() Place { return Place{m.Producer, m.Seq} }

// String returns the ID of the message in a history.
func (m Message) String() string { return fmt.Sprintf("%v-%d-%d", m.Kind, m.Producer, m.Seq) }

const (
	valueMagic  = 0x71756575 // "queu"
	valueHeader = 4 + 4 + 8 + 1
	valueMin    = valueHeader + 4 // with the checksum at the end
)

// errValue means that AppendValue has not made the value.
var errValue = errors.New("damaged value")

// AppendValue appends the value of a message: its identity, filler, and a checksum over all.
func (m Message) AppendValue(v, filler []byte) []byte {
	start := len(v)
	v = binary.BigEndian.AppendUint32(v, valueMagic)
	v = binary.BigEndian.AppendUint32(v, uint32(m.Producer))
	v = binary.BigEndian.AppendUint64(v, uint64(m.Seq))
	v = append(v, byte(m.Kind))
	v = append(v, filler...)
	return binary.BigEndian.AppendUint32(v, crc32.ChecksumIEEE(v[start:]))
}

// ParseValue returns the message of a value. It fails if any bit of the value has changed.
func ParseValue(v []byte) (Message, error) {
	if len(v) < valueMin || binary.BigEndian.Uint32(v) != valueMagic {
		return Message{}, fmt.Errorf("%w: %d bytes without the mark", errValue, len(v))
	}
	body, sum := v[:len(v)-4], binary.BigEndian.Uint32(v[len(v)-4:])
	if crc32.ChecksumIEEE(body) != sum || v[16] >= byte(kindCount) {
		return Message{}, fmt.Errorf("%w: checksum or kind", errValue)
	}
	return Message{
		Producer: int32(binary.BigEndian.Uint32(v[4:])),
		Seq:      int64(binary.BigEndian.Uint64(v[8:])),
		Kind:     Kind(v[16]),
	}, nil
}

// Text returns the value of AppendValue as text, for clients that send no bytes.
func (m Message) Text(filler []byte) string {
	return base64.StdEncoding.EncodeToString(m.AppendValue(nil, filler))
}

// ParseText returns the message of a Text.
func ParseText(text string) (Message, error) {
	v, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return Message{}, fmt.Errorf("%w: %w", errValue, err)
	}
	return ParseValue(v)
}
