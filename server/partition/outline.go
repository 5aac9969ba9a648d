package partition

import (
	"encoding/binary"
	"maps"
	"slices"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/queue/delivery"
)

// Outline follows the entries of a partition in a backup, and keeps only a summary: the log start
// offset, the share groups, and how many records have expired. It is a backup.Sink.
type Outline struct {
	covered log.Index // the last entry that start and groups include
	start   log.Offset
	groups  []string
	expiry  int64

	next    log.Index
	first   log.Offset
	changes []outlineChange // after covered, in order
	expired log.Offset      // the offset after the leading batches that are older than expiry
	recent  bool            // a later batch was seen
}

// outlineChange is an entry that moves the log start offset, or creates or deletes a share group.
type outlineChange struct {
	index  log.Index
	start  log.Offset
	group  string // empty: the entry moves the log start offset
	exists bool
}

// NewOutline begins with the state of a snapshot that covers the entries up to an index. Records
// with a timestamp before expiry, in ms since 1970, count as expired.
func NewOutline(state []byte, covered log.Index, expiry int64) (*Outline, error) {
	s, err := decodeMachineState(state)
	return &Outline{covered: covered, start: log.Offset(s.start), groups: s.shareGroups.Groups(), expiry: expiry}, err
}

// Begin implements backup.Sink.
func (o *Outline) Begin(first log.Index, base log.Offset, _ log.Epoch) error {
	o.next, o.first, o.changes, o.expired, o.recent = first, base, nil, 0, false
	return nil
}

// Append implements backup.Sink.
func (o *Outline) Append(batches []batch.Batch) error {
	for _, b := range batches {
		h := b.Header()
		switch {
		case h.Kind == batch.KindData:
			if o.recent = o.recent || h.MaxTimestamp >= o.expiry; !o.recent && h.MaxTimestamp >= 0 {
				o.expired = h.NextOffset()
			}
		case o.next <= o.covered:
		case h.Kind == batch.KindLogStart && len(b.InternalPayload()) == 8:
			start := log.Offset(binary.BigEndian.Uint64(b.InternalPayload()))
			o.changes = append(o.changes, outlineChange{index: o.next, start: min(start, h.BaseOffset)})
		case h.Kind == batch.KindShare:
			if group, exists, ok := delivery.ParseMembership(b.InternalPayload()); ok {
				o.changes = append(o.changes, outlineChange{index: o.next, group: group, exists: exists})
			}
		}
		o.next += log.Index(h.Entries())
	}
	return nil
}

// Truncate implements backup.Sink.
func (o *Outline) Truncate(from log.Index) error {
	o.next, o.changes = from, slices.DeleteFunc(o.changes, func(c outlineChange) bool { return c.index >= from })
	return nil
}

// Start returns the log start offset.
func (o *Outline) Start() log.Offset {
	start := o.start
	for _, c := range o.changes {
		start = max(start, c.start)
	}
	return start
}

// First returns the offset of the first entry that the outline has seen.
func (o *Outline) First() log.Offset { return o.first }

// Expired returns the offset after the leading records that have expired; 0 if there are none.
func (o *Outline) Expired() log.Offset { return o.expired }

// Groups returns the share groups that have a state, sorted. deleted says that an entry after the
// snapshot has deleted a group.
func (o *Outline) Groups() (groups []string, deleted bool) {
	exists := map[string]bool{}
	for _, group := range o.groups {
		exists[group] = true
	}
	for _, c := range o.changes {
		if c.exists {
			exists[c.group] = true
		} else if c.group != "" {
			delete(exists, c.group)
			deleted = true
		}
	}
	return slices.Sorted(maps.Keys(exists)), deleted
}
