package subjects

import (
	"cmp"
	"math"
	"slices"

	"balsa/protocol/rules/schemadef"
)

// LookUp returns the newest version of a subject that has a schema. Metadata and rules count only if the
// candidate has them.
func (s *State) LookUp(name string, c *Candidate, deleted bool) (Version, error) {
	b, err := s.subject(name, deleted)
	if err != nil {
		return Version{}, err
	}
	v := s.lookUp(b, c, false)
	if v == nil && deleted {
		v = s.lookUp(b, c, true)
	}
	if v == nil {
		return Version{}, NoSchema.With("Schema not found in subject '%s'.", name)
	}
	return v.public(), nil
}

func (s *State) lookUp(b *subject, c *Candidate, deleted bool) (newest *version) {
	for _, at := range s.byKey[c.Key] {
		if cmp.Or(c.Metadata, at.Metadata) != at.Metadata || cmp.Or(c.RuleSet, at.RuleSet) != at.RuleSet {
			continue
		}
		for _, v := range b.withSchema(at) {
			if v.deleted == deleted && (newest == nil || v.number > newest.number) {
				newest = v
			}
		}
	}
	return newest
}

// withSchema returns the versions that have a schema, by the shorter of the two lists. b may be nil.
func (b *subject) withSchema(at *stored) (found []*version) {
	if b == nil {
		return nil
	}
	shorter := b.versions
	if len(at.uses) < len(shorter) {
		shorter = at.uses
	}
	for _, v := range shorter {
		if v.subject == b && v.schema == at {
			found = append(found, v)
		}
	}
	return found
}

// inherit returns a candidate's schema with the metadata and the rules of the subject's latest version,
// unless it has its own. Otherwise a producer's registration would drop the rules.
func (s *State) inherit(name string, c *Candidate) *Schema {
	schema := c.Schema
	if latest := s.subjects[name].latest(false); latest != nil {
		schema.Metadata = cmp.Or(schema.Metadata, latest.schema.Metadata)
		schema.RuleSet = cmp.Or(schema.RuleSet, latest.schema.RuleSet)
	}
	return &schema
}

// Predecessors returns the versions with which a new version must be compatible, the newest first.
func (s *State) Predecessors(name string, c *Candidate) (all []Version) {
	config := s.Effective(name).Config
	if !config.Level.Backward() && !config.Level.Forward() {
		return nil
	}
	group := ""
	if config.Group != "" {
		group = s.inherit(name, c).parseProperties()[config.Group]
	}
	for v := range s.subjects[name].newestFirst(false) {
		if group != "" && v.schema.properties[config.Group] != group {
			continue
		}
		if all = append(all, v.public()); !config.Level.transitive() {
			break
		}
	}
	return all
}

// Register makes a schema the next version of the entry's subject, unless it is a version already. number is
// 0 or the version that the client expects. check says whether the schema is compatible with its predecessors.
func (s *State) Register(e *Entry, c *Candidate, number int32, check func([]Version) error) (Version, error) {
	b := s.subjects[e.Subject]
	if v := s.lookUp(b, c, false); v != nil && cmp.Or(number, v.number) == v.number &&
		cmp.Or(c.ID, v.schema.ID) == v.schema.ID {
		return v.public(), nil
	}
	if err := s.checkWritable(e.Subject); err != nil {
		return Version{}, err
	}
	switch importing := s.Effective(e.Subject).Mode == Import; {
	case importing && c.ID != 0:
		return s.Import(e, c, number, false)
	case importing:
		return Version{}, NotPermitted.With("%s is in import mode, so a schema needs an id.", describe(e.Subject))
	case c.ID != 0:
		return Version{}, NotPermitted.With("%s is not in import mode, so the registry chooses the id.",
			describe(e.Subject))
	}
	next, err := b.nextNumber()
	if err == nil && cmp.Or(number, next) != next {
		err = InvalidSchema.With("The next version of subject '%s' is %d, not %d.", e.Subject, next, number)
	}
	if err = cmp.Or(err, s.checkReferences(c, false)); err == nil {
		err = check(s.Predecessors(e.Subject, c))
	}
	if err != nil {
		return Version{}, err
	}
	schema, err := s.identify(e, s.inherit(e.Subject, c))
	if err != nil {
		return Version{}, err
	}
	if at := s.byID[schema.ID]; at != nil {
		for _, old := range b.withSchema(at) {
			if old.deleted && len(old.referrers) == 0 {
				e.Erase = append(e.Erase, old.number)
			}
		}
		slices.Sort(e.Erase)
	}
	e.Put = []Put{{Number: next, ID: schema.ID}}
	return Version{Subject: e.Subject, Number: next, Schema: schema}, nil
}

func (b *subject) nextNumber() (int32, error) {
	switch last := b.latest(true); {
	case last == nil:
		return 1, nil
	case last.number == math.MaxInt32:
		return 0, NotPermitted.With("Subject '%s' has used its last version number.", b.name)
	default:
		return last.number + 1, nil
	}
}

// same says whether two schemas may have one id.
func (s *Schema) same(other *Schema) bool {
	return s.Key == other.Key && s.Metadata == other.Metadata && s.RuleSet == other.RuleSet
}

// identify gives a schema the id that it has had before, or else a new one.
func (s *State) identify(e *Entry, schema *Schema) (*Schema, error) {
	for _, at := range s.byKey[schema.Key] {
		if at.same(schema) {
			return e.use(at, schema), nil
		}
	}
	if e.NextID > math.MaxInt32 {
		return nil, NotPermitted.With("The registry has used its last id, %d.", math.MaxInt32)
	}
	schema.ID, schema.GUID = int32(e.NextID), schema.ownGUID()
	e.Schema = schema
	e.Reserve(schema.ID)
	return schema, nil
}

// use returns a stored schema. If that was deleted for good, the entry gives it the text of an equal one.
func (e *Entry) use(at *stored, equal *Schema) *Schema {
	if len(at.uses) > 0 {
		return at.Schema
	}
	e.Schema = new(*equal)
	e.Schema.ID, e.Schema.GUID = at.ID, at.GUID
	return e.Schema
}

// ownGUID derives a GUID from the content, as a UUID of version 8.
func (s *Schema) ownGUID() [16]byte {
	guid := schemadef.FingerprintOf(string(s.Key[:]), s.Metadata, s.RuleSet)
	guid[6], guid[8] = guid[6]&0x0f|0x80, guid[8]&0x3f|0x80
	return guid
}

// Import stores a version of another registry under its id, and under its number unless that is 0. It checks no
// compatibility and no mode. It never changes the schema of an id or a version, and undoes no soft deletion.
func (s *State) Import(e *Entry, c *Candidate, number int32, deleted bool) (_ Version, err error) {
	b, schema := s.subjects[e.Subject], new(c.Schema)
	at := s.byID[c.ID]
	if at != nil && number == 0 {
		if uses := b.withSchema(at); uses != nil && (deleted || !uses[0].deleted) {
			number, deleted = uses[0].number, uses[0].deleted
		}
	}
	if number == 0 {
		if number, err = b.nextNumber(); err != nil {
			return Version{}, err
		}
	}
	v := b.find(number)
	if schema.GUID == [16]byte{} {
		schema.GUID = schema.ownGUID()
	}
	switch namesake := s.byGUID[schema.GUID]; {
	case at != nil && !at.same(schema):
		return Version{}, NotPermitted.With("The id %d belongs to another schema here.", c.ID)
	case at == nil && namesake != nil && !namesake.same(schema):
		return Version{}, NotPermitted.With("The GUID belongs to schema %d here, which is another one.", namesake.ID)
	case v != nil && v.schema != at:
		return Version{}, NotPermitted.With("Version %d of subject '%s' has the id %d here.", number, e.Subject,
			v.schema.ID)
	case v != nil && (v.deleted || !deleted):
		return v.public(), nil
	}
	if err := s.checkReferences(c, true); err != nil {
		return Version{}, err
	}
	if at != nil {
		schema = e.use(at, schema)
	} else {
		e.Schema = schema
	}
	e.Reserve(c.ID)
	e.Put = []Put{{number, c.ID, deleted}}
	return Version{e.Subject, number, deleted, schema}, nil
}
