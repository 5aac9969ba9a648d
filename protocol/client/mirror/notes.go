package mirror

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/mirroring"
)

// note is the metadata of the offset of mirroring.NotesGroup in a mirror's partition 0. The notes tell how
// old the copy is when the source is gone. They decide no offset, so their loss does no harm. Their times
// are in ms since 1970, or 0.
type note struct {
	Complete int64 `json:"complete,omitzero"` // the copy has all records that the source had then
	Offsets  int64 `json:"offsets,omitzero"`  // the same for the groups' offsets
	SafeFrom int64 `json:"safeFrom,omitzero"` // the copy was complete or empty then
	Safe     int64 `json:"safe,omitzero"`     // until then the source keeps the tombstones that the copy needs

	loaded bool
}

func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

// loadNotes reads the notes of the mirrors that have none yet.
func (m *Mirror) loadNotes(ctx context.Context, topics []*topic) error {
	lacks := func(t *topic) bool { return t.isMirror() && !t.note.loaded }
	if !slices.ContainsFunc(topics, lacks) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	offsets, err := kadm.NewClient(m.Target).FetchOffsets(ctx, mirroring.NotesGroup)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return atTarget(fmt.Errorf("read the offsets of group %s: %w", mirroring.NotesGroup, err))
	}
	for _, t := range topics {
		if lacks(t) {
			o, _ := offsets.Lookup(t.name, 0)
			if json.Unmarshal([]byte(o.Metadata), &t.note) != nil {
				t.note = note{} // there is none
			}
			t.note.loaded = true
		}
	}
	return nil
}

// noteNow returns a mirror's note with all that this Mirror has learned. Each time is the earliest of its
// partitions.
func (t *topic) noteNow() (least note) {
	for i, p := range t.progress {
		n := p.noteNow()
		if i == 0 {
			least = n
		}
		least.Complete, least.Offsets = min(least.Complete, n.Complete), min(least.Offsets, n.Offsets)
		least.SafeFrom, least.Safe = min(least.SafeFrom, n.SafeFrom), min(least.Safe, n.Safe)
	}
	return least
}

func (p *progress) noteNow() note {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.noted
	n.Complete, n.Offsets = max(n.Complete, millis(p.complete)), max(n.Offsets, millis(p.offsets))
	return n
}

// saveNotes commits the notes of all mirrors. The offset is the end of the copy, so that monitors see no
// lag in the group.
func (m *Mirror) saveNotes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	topics, _ := m.current()
	// The promotion drops the notes too, but this Mirror may have saved them again before it noticed.
	if promoted := names(topics, func(t *topic) bool { return t.isPromoted() && m.noted[t.name] }); len(promoted) > 0 {
		m.dropNotes(ctx, promoted)
	}
	clear(m.noted)
	req := newCommit(mirroring.NotesGroup)
	for _, t := range topics {
		if m.noted[t.name] = t.isMirror(); t.hasAll() && t.progress[0].read().end >= 0 {
			for _, p := range t.progress {
				p.updateSafe(time.Time{}, t.rules.tombstones)
			}
			text, _ := json.Marshal(t.noteNow()) // a note cannot fail
			rt := kmsg.OffsetCommitRequestTopic{Topic: t.name, TopicID: t.target.id}
			rt.Partitions = append(rt.Partitions, newOffset(0, t.progress[0].read().end, string(text)))
			req.Topics = append(req.Topics, rt)
		}
	}
	var err error
	if len(req.Topics) > 0 {
		if err = commit(ctx, m.Target, req); err != nil {
			err = fmt.Errorf("note the progress: %w", err)
		}
	}
	m.setProblem("notes", err)
}

// dropNotes removes the notes of promoted topics, or the group would lag behind their new records. If it
// fails, they expire like other offsets.
func (m *Mirror) dropNotes(ctx context.Context, topics []string) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var set kadm.TopicsSet
	for _, name := range topics {
		set.Add(name, 0)
	}
	admin := kadm.NewClient(m.Target)
	if _, err := admin.DeleteOffsets(ctx, mirroring.NotesGroup, set); err != nil {
		return
	}
	if left, err := admin.FetchOffsets(ctx, mirroring.NotesGroup); err == nil && len(left) == 0 {
		_, _ = admin.DeleteGroup(ctx, mirroring.NotesGroup) // an empty group expires too
	}
}
