package group

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
)

// Key identifies a committed offset or, if Topic is empty, the membership of a classic group.
// Kafka keeps a record for each of them.
type Key struct {
	Group     string
	Topic     string
	Partition int32
}

// Compare orders keys.
func (k Key) Compare(other Key) int {
	return cmp.Or(cmp.Compare(k.Group, other.Group), cmp.Compare(k.Topic, other.Topic), cmp.Compare(k.Partition, other.Partition))
}

// ChangeKind says how a record changes keys.
type ChangeKind uint8

// The kinds of changes.
const (
	NothingChanged   ChangeKind = iota // no key changes
	KeyChanged                         // Key has a new value, or none
	KeyDropped                         // Key has no value, and may have had none before
	KeyPending                         // Key changes if the producer commits its transaction
	PendingCommitted                   // all pending keys of the producer change
	PendingAborted                     // the producer has no pending keys any more
)

// Change is the effect of one record on keys.
type Change struct {
	Kind       ChangeKind
	Key        Key
	ProducerID int64
}

// ReadChange returns the effect of a record. It needs no State, and decodes only records that
// concern keys.
func ReadChange(b []byte) (Change, error) {
	if len(b) == 0 {
		return Change{}, nil
	}
	switch recordKind(b[0]) {
	case recordOffsetCommitted, recordOffsetDeleted, recordGroupStored, recordGroupDeleted, recordOffsetPending,
		recordTransactionEnded, recordConsumerGroupStored, recordStreamsGroupStored:
	default:
		return Change{}, nil
	}
	r, err := decodeRecord(b)
	if err != nil {
		return Change{}, err
	}
	switch r := r.(type) {
	case offsetCommitted:
		return Change{Kind: KeyChanged, Key: r.key()}, nil
	case offsetDeleted:
		return Change{Kind: KeyChanged, Key: Key{r.group, r.topic, r.partition}}, nil
	case groupStored:
		return Change{Kind: KeyChanged, Key: Key{Group: r.group}}, nil
	case groupDeleted:
		return Change{Kind: KeyChanged, Key: Key{Group: r.group}}, nil
	case consumerGroupStored:
		return Change{Kind: KeyDropped, Key: Key{Group: r.group}}, nil
	case streamsGroupStored:
		return Change{Kind: KeyDropped, Key: Key{Group: r.group}}, nil
	case offsetPending:
		return Change{Kind: KeyPending, Key: r.key(), ProducerID: r.producerID}, nil
	case transactionEnded:
		if r.commit {
			return Change{Kind: PendingCommitted, ProducerID: r.producerID}, nil
		}
		return Change{Kind: PendingAborted, ProducerID: r.producerID}, nil
	}
	return Change{}, fmt.Errorf("group record of kind %d changes nothing that is known", b[0])
}

func (r offsetCommitted) key() Key { return Key{r.group, r.topic, r.partition} }

// Pending returns the keys that change if a producer commits its open transaction, in order.
func (s *State) Pending(producerID int64) []Key {
	p := s.producers[producerID]
	if p == nil {
		return nil
	}
	keys := make([]Key, 0, len(p.open))
	for k := range p.open {
		keys = append(keys, Key{k.group, k.topic, k.partition})
	}
	slices.SortFunc(keys, Key.Compare)
	return keys
}

// PendingCommitted returns how many keys a record changes by committing a transaction.
func (s *State) PendingCommitted(record []byte) int {
	if len(record) == 0 || recordKind(record[0]) != recordTransactionEnded {
		return 0
	}
	c, err := ReadChange(record)
	if p := s.producers[c.ProducerID]; err == nil && c.Kind == PendingCommitted && p != nil {
		return len(p.open)
	}
	return 0
}

// Keys iterates over all keys that have a value, in no order.
func (s *State) Keys() iter.Seq[Key] {
	return func(yield func(Key) bool) {
		for id, g := range s.groups {
			if g.membership != nil && !yield(Key{Group: id}) {
				return
			}
			for topic, partitions := range g.offsets {
				for partition := range maps.Keys(partitions) {
					if !yield(Key{id, topic, partition}) {
						return
					}
				}
			}
		}
	}
}

// Committed returns the committed offset for a key.
func (s *State) Committed(k Key) (Offset, bool) {
	return s.groups[k.Group].offset(k.Topic, k.Partition)
}

// Membership returns the membership of a classic group, nil if it has none. The caller must not
// change it.
func (s *State) Membership(group string) *Membership {
	if g := s.groups[group]; g != nil {
		return g.membership
	}
	return nil
}

// Has reports whether a key has a value.
func (s *State) Has(k Key) bool {
	if k.Topic == "" {
		return s.Membership(k.Group) != nil
	}
	_, ok := s.Committed(k)
	return ok
}
