package queue

import (
	"encoding/base64"
	"encoding/binary"
	"math"
	"strings"

	"balsa/protocol/rules/queueing"
)

// Receipt identifies a delivery of a message to a member. Any process that has the receipt can
// acknowledge the message until the member's lock ends. After that it can still accept the message
// if that was not delivered again and its group is not ordered.
type Receipt struct {
	Topic     string
	Partition int32
	Offset    int64
	Group     string
	Member    string // begins with queueing.DetachedPrefix
	// TopicID is the beginning of the topic's id. With it a receipt is not valid for a new queue that has
	// the name of a deleted one. 0 means that it is not known, as in receipts of version 1.
	TopicID uint32
	// Delivery is the count of the delivery: 1 for the first. 0 stands for any delivery to the member, as
	// in receipts of version 1.
	Delivery int16
}

// The first byte of every receipt is its version. With it the text begins with a letter; a shell
// command would take a dash for a flag.
const (
	receiptVersion1 = 1 // without Delivery and TopicID
	receiptVersion2 = 2
)

// receiptEncoding is strict, so that a message has exactly one valid receipt.
var receiptEncoding = base64.RawURLEncoding.Strict()

// String returns the receipt as one word that needs no quotes in a shell. A group with the name of
// the topic, as most queues have it, is encoded as empty.
func (r Receipt) String() string {
	b := []byte{receiptVersion1}
	if r.Delivery > 0 {
		b = binary.AppendUvarint([]byte{receiptVersion2}, uint64(r.Delivery))
		b = binary.BigEndian.AppendUint32(b, r.TopicID)
	}
	b = binary.AppendUvarint(b, uint64(r.Partition))
	b = binary.AppendUvarint(b, uint64(r.Offset))
	group := r.Group
	if group == r.Topic {
		group = ""
	}
	for _, text := range []string{strings.TrimPrefix(r.Member, queueing.DetachedPrefix), r.Topic, group} {
		b = binary.AppendUvarint(b, uint64(len(text)))
		b = append(b, text...)
	}
	return receiptEncoding.EncodeToString(b)
}

// ParseReceipt is the inverse of String.
func ParseReceipt(text string) (Receipt, error) {
	b, err := receiptEncoding.DecodeString(text)
	if err != nil || len(b) == 0 || b[0] != receiptVersion1 && b[0] != receiptVersion2 {
		return Receipt{}, ErrReceipt
	}
	p := receiptParser{rest: b[1:]}
	delivery, topicID := uint64(0), uint32(0)
	if b[0] == receiptVersion2 {
		delivery, topicID = p.number(math.MaxInt16), p.uint32()
	}
	partition, offset := p.number(math.MaxInt32), p.number(math.MaxInt64)
	member, topic, group := p.text(), p.text(), p.text()
	if p.failed || len(p.rest) > 0 || member == "" || topic == "" || group == topic {
		return Receipt{}, ErrReceipt
	}
	if group == "" {
		group = topic
	}
	r := Receipt{
		Topic: topic, Partition: int32(partition), Offset: int64(offset), Group: group,
		Member: queueing.DetachedPrefix + member, Delivery: int16(delivery), TopicID: topicID,
	}
	if r.String() != text { // a number can be encoded in more bytes than it needs
		return Receipt{}, ErrReceipt
	}
	return r, nil
}

type receiptParser struct {
	rest   []byte
	failed bool
}

func (p *receiptParser) number(limit uint64) uint64 {
	n, used := binary.Uvarint(p.rest)
	if p.failed || used <= 0 || n > limit {
		p.failed = true
		return 0
	}
	p.rest = p.rest[used:]
	return n
}

func (p *receiptParser) uint32() uint32 {
	if p.failed || len(p.rest) < 4 {
		p.failed = true
		return 0
	}
	n := binary.BigEndian.Uint32(p.rest)
	p.rest = p.rest[4:]
	return n
}

func (p *receiptParser) text() string {
	size := p.number(math.MaxInt16)
	if p.failed || size > uint64(len(p.rest)) {
		p.failed = true
		return ""
	}
	text := string(p.rest[:size])
	p.rest = p.rest[size:]
	return text
}
