// Package subjects is the state machine of the schema registry. Its methods decide about a request, and
// write the outcome into an Entry. Apply then changes the state by that entry, on every node alike. It
// parses no schema, and has no clock and no I/O.
//
// An id has one schema for ever: a permanent deletion drops the text, but keeps the schema's identity.
package subjects

import (
	"cmp"
	"iter"
	"slices"

	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/schemadef"
)

// Schema is the content behind an id. The state replaces a Schema and never changes it, so callers may keep it.
type Schema struct {
	ID   int32
	GUID [16]byte
	Key  schemadef.Fingerprint // of the text, with the ids of its references

	Metadata, RuleSet string // JSON in a canonical form, or empty

	Format     schemadef.Format
	Text       string
	Serialized []byte // of Protobuf; nil if an imported text cannot be compiled
	References []registering.Reference
}

// Version is a version of a subject.
type Version struct {
	Subject string
	Number  int32
	Deleted bool // softly: it still answers by its id
	*Schema
}

// stored is an id with its uses.
type stored struct {
	*Schema // without its text if there are no uses

	properties map[string]string // of the metadata
	uses       []*version
	charged    *subject // pays for the text
}

type version struct {
	subject   *subject
	number    int32
	deleted   bool
	schema    *stored
	referrers []*stored
}

func (v *version) public() Version {
	return Version{v.subject.name, v.number, v.deleted, v.schema.Schema}
}

// subject stays after its last version, because its entries stay in the log. The one without a name has
// the global settings.
type subject struct {
	name     string
	versions []*version // by number
	live     int        // of them are not deleted
	settings Settings
	size     int64 // counts against bounds.Schemas
}

// find returns a version, or nil. b may be nil.
func (b *subject) find(number int32) *version {
	if b == nil {
		return nil
	}
	if i, ok := b.search(number); ok {
		return b.versions[i]
	}
	return nil
}

func (b *subject) search(number int32) (int, bool) {
	return slices.BinarySearchFunc(b.versions, number,
		func(v *version, n int32) int { return cmp.Compare(v.number, n) })
}

// newestFirst returns the versions from the latest on. b may be nil.
func (b *subject) newestFirst(deleted bool) iter.Seq[*version] {
	return func(yield func(*version) bool) {
		if b == nil {
			return
		}
		for _, v := range slices.Backward(b.versions) {
			if (deleted || !v.deleted) && !yield(v) {
				return
			}
		}
	}
}

func (b *subject) latest(deleted bool) *version {
	for v := range b.newestFirst(deleted) {
		return v
	}
	return nil
}

// State is the whole registry. Not safe for concurrent use, but only Apply changes it.
type State struct {
	last     Position // of the last entry that counts
	subjects map[string]*subject
	byID     map[int32]*stored
	byGUID   map[[16]byte]*stored
	byKey    map[schemadef.Fingerprint][]*stored
}

// New returns the state of an empty log.
func New() *State {
	return &State{
		last: Position{NextID: 1}, subjects: map[string]*subject{}, byID: map[int32]*stored{},
		byGUID: map[[16]byte]*stored{}, byKey: map[schemadef.Fingerprint][]*stored{},
	}
}

// Sequence returns the number of the last entry that counts.
func (s *State) Sequence() uint64 { return s.last.Sequence }

// Apply changes the state by an entry that a leader of an epoch has stored. It returns false for a void
// entry: another one has taken its number first, or it was decided before a recovery of the log.
func (s *State) Apply(e *Entry, epoch int32) bool {
	if e.Sequence <= s.last.Sequence || recovered(e.Epoch, epoch) {
		return false
	}
	s.last = e.Position
	b := s.subjects[e.Subject]
	if b == nil {
		b = &subject{name: e.Subject, size: subjectBytes + int64(len(e.Subject))}
		s.subjects[e.Subject] = b
	}
	b.size += e.size() / historyDivisor
	if e.Schema != nil {
		s.define(e.Schema, b)
	}
	for _, put := range e.Put {
		s.put(b, put)
	}
	s.erase(b, e.Erase)
	if e.Settings != nil {
		b.settings = *e.Settings
	}
	return true
}

// define adds a schema, or gives an erased one its text again.
func (s *State) define(schema *Schema, by *subject) {
	at := s.byID[schema.ID]
	if at == nil {
		at = &stored{properties: schema.parseProperties()}
		s.byID[schema.ID], by.size = at, by.size+schema.identitySize()
		if s.byGUID[schema.GUID] == nil {
			s.byGUID[schema.GUID] = at
		}
		s.byKey[schema.Key] = append(s.byKey[schema.Key], at)
	}
	at.Schema, at.charged = schema, by
	by.size += schema.textSize()
	for _, ref := range schema.References {
		if used := s.subjects[ref.Subject].find(ref.Version); used != nil {
			used.referrers = append(used.referrers, at)
		}
	}
}

func (s *State) put(b *subject, put Put) {
	i, exists := b.search(put.Number)
	if !exists {
		schema := s.byID[put.ID]
		if schema == nil || schema.charged == nil {
			return // a partial restore has lost the entry with the text
		}
		v := &version{subject: b, number: put.Number, deleted: true, schema: schema}
		b.versions, schema.uses = slices.Insert(b.versions, i, v), append(schema.uses, v)
		b.size += versionBytes
	}
	if v := b.versions[i]; v.deleted != put.Deleted {
		if v.deleted = put.Deleted; v.deleted {
			b.live--
		} else {
			b.live++
		}
	}
}

// erase removes versions that are deleted. numbers is sorted.
func (s *State) erase(b *subject, numbers []int32) {
	if len(numbers) == 0 {
		return
	}
	var unused []*stored
	b.versions = slices.DeleteFunc(b.versions, func(v *version) bool {
		if _, named := slices.BinarySearch(numbers, v.number); !named || !v.deleted {
			return false
		}
		b.size -= versionBytes
		v.schema.uses = slices.DeleteFunc(v.schema.uses, func(use *version) bool { return use == v })
		if len(v.schema.uses) == 0 {
			unused = append(unused, v.schema)
		}
		return true
	})
	for _, schema := range unused {
		s.dropText(schema)
	}
}

func (s *State) dropText(at *stored) {
	for _, ref := range at.References {
		if used := s.subjects[ref.Subject].find(ref.Version); used != nil {
			used.referrers = slices.DeleteFunc(used.referrers, func(other *stored) bool { return other == at })
		}
	}
	at.charged.size -= at.textSize()
	at.Schema = &Schema{ID: at.ID, GUID: at.GUID, Key: at.Key, Metadata: at.Metadata, RuleSet: at.RuleSet}
	at.charged = nil
}
