// Package mirroring has the messages between `balsa mirror` and the brokers of its target. A broker
// knows three things about mirrors (docs/internals/adr/0051-mirrors.md):
//
//   - A topic that is created with ConfigSource is a mirror. It refuses ordinary writers.
//   - A Produce request with a Write stores batches at their own offsets.
//   - ConfigPromoted makes the mirror an ordinary topic, for good.
//
// All of them need the right Alter on the cluster.
package mirroring

import (
	"encoding/json/v2"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/protocol"
	"balsa/protocol/tagged"
)

// The topic configs of a mirror. DescribeConfigs never shows them, so that no tool copies or removes
// them. Clients read them with tagged.Mirror.
const (
	// ConfigSource is a Source as JSON. It can be set only when the topic is created, and never changes.
	ConfigSource = "mirror.source"
	// ConfigPromoted is the time of the promotion, in ms since 1970. Its first value stays.
	ConfigPromoted = "mirror.promoted"
)

// NotesGroup is the group in whose offsets `balsa mirror` notes its progress. It has no consumers.
const NotesGroup = "balsa-mirror"

// Source identifies the topic that a mirror copies. That topic has the mirror's name.
type Source struct {
	Cluster string `json:"cluster"`           // its id
	TopicID string `json:"topicId,omitempty"` // in base64; empty if the cluster has no topic ids
	Address string `json:"address"`           // of a broker, only for display
	Created int64  `json:"created"`           // when the mirror was created, in ms since 1970
}

// maxSource is the longest value of ConfigSource, in bytes.
const maxSource = 1024

// Config returns the value of ConfigSource.
func (s Source) Config() string {
	text, _ := json.Marshal(s, jsonform.Stable) //nolint:errchkjson // strings and a number
	return string(text)
}

// ParseSource reads and checks a value of ConfigSource.
func ParseSource(value string) (s Source, err error) {
	if len(value) > maxSource {
		return s, fmt.Errorf("it has %d bytes, at most %d are allowed", len(value), maxSource)
	}
	if err := json.Unmarshal([]byte(value), &s, jsonform.Lenient); err != nil {
		return s, fmt.Errorf("it is set by `balsa mirror run`: %w", err)
	}
	if s.Cluster == "" {
		return s, errors.New("it names no cluster")
	}
	return s, nil
}

// Topic describes a topic that was created as a mirror.
type Topic struct {
	Source

	Promoted int64 `json:"promoted,omitzero"` // ms since 1970; 0: it is still a mirror
}

// SetTopic adds t to a topic of a Metadata response.
func SetTopic(tags *kmsg.Tags, t Topic) {
	text, _ := json.Marshal(t, jsonform.Stable) //nolint:errchkjson // strings and numbers
	tags.Set(tagged.Mirror, text)
}

// TopicOf reads a topic of a Metadata response. It returns nil if the topic never was a mirror.
func TopicOf(tags *kmsg.Tags) *Topic {
	var t Topic
	if json.Unmarshal(protocol.BytesTag(tags, tagged.Mirror), &t, jsonform.Lenient) != nil {
		return nil
	}
	return &t
}

// Write turns a partition of a Produce request into a write to a mirror. Its records are any number
// of whole batches, with the source's offsets and leader epochs. The first begins at or after End.
// Offsets between the batches stay empty.
//
// A write that fails may have stored its first batches. The client reads the State, and goes on there.
type Write struct {
	// End is the offset at which the client expects the log to end. If it does not, the answer is
	// OFFSET_OUT_OF_RANGE and nothing is written.
	End int64
	// Start is the source's log start offset. The log start moves there after the batches, but not
	// beyond the last of them. Without batches, a Start after End also moves the log's end there.
	// If Start is after End, the mirror has missed records, so it forgets its open transactions first.
	Start int64
}

// Fields implements wire.Message.
func (w *Write) Fields(f *wire.Fields) {
	wire.Int(f, &w.End)
	wire.Int(f, &w.Start)
}

// Phase says who may write to a partition. Its values are stored.
type Phase uint8

// The phases, in their order.
const (
	Unused    Phase = iota // no write to a mirror has arrived
	Copying                // only a Write is accepted
	Promoting              // nothing is accepted: the leader aborts the open transactions
	Promoted               // only ordinary writers are accepted
)

// HasSourceProducers says whether the producer ids and transactions in the log are those of the source.
func (p Phase) HasSourceProducers() bool { return p == Copying || p == Promoting }

// State is the committed state of a mirror's partition.
type State struct {
	Phase Phase
	Start int64 // the log start offset
	// End is the offset up to which the source is copied. From Promoting on it stays, although the
	// log grows.
	End int64
	// Open counts the open transactions. From Promoting on it counts those that the promotion aborts.
	Open int32
	Last Batch
}

// Batch identifies the last batch that was copied. All of it is zero if there is none.
type Batch struct {
	Base, Next int64 // its first offset, and the one after its last
	Epoch      int32 // the source's leader epoch; -1: none
	// CRC is 0 if compaction has changed the batch. Each replica of the source compacts by itself, so
	// another one may have the batch with other bytes.
	CRC uint32
}

// BatchOf identifies a batch that the source has stored in a leader epoch.
func BatchOf(h *batch.Header, epoch int32) Batch {
	b := Batch{Base: int64(h.BaseOffset), Next: int64(h.NextOffset()), Epoch: epoch}
	if h.Count > h.LastOffsetDelta && h.Attributes&batch.AttrDeleteHorizon == 0 {
		b.CRC = h.CRC
	}
	return b
}

// Matches says whether both are one batch, as far as compaction has left that to see.
func (b Batch) Matches(o Batch) bool {
	if b.CRC == 0 || o.CRC == 0 {
		b.CRC = o.CRC
	}
	return b == o
}

// Fields implements wire.Message.
func (s *State) Fields(f *wire.Fields) {
	wire.Byte(f, &s.Phase)
	wire.Int(f, &s.Start)
	wire.Int(f, &s.End)
	wire.Int(f, &s.Open)
	s.Last.Fields(f)
}

// Fields implements wire.Message.
func (b *Batch) Fields(f *wire.Fields) {
	wire.Int(f, &b.Base)
	wire.Int(f, &b.Next)
	wire.Int(f, &b.Epoch)
	wire.Fixed32(f, &b.CRC)
}
