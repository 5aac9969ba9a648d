package subjects

import (
	"encoding/json/v2"
	"iter"
	"slices"
	"strings"

	"balsa/internal/jsonform"
)

// Latest stands for the number of a subject's newest version.
const Latest = -1

// Selection says which subjects or versions a list has.
type Selection struct{ Live, Deleted bool }

// Subjects returns the sorted names that have a prefix. A subject counts as deleted if all its versions are.
func (s *State) Subjects(prefix string, want Selection) []string {
	names := []string{}
	for name, b := range s.subjects {
		if len(b.versions) > 0 && want.has(b.live == 0) && strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (want Selection) has(deleted bool) bool { return deleted && want.Deleted || !deleted && want.Live }

// subject returns a subject that has a version.
func (s *State) subject(name string, deleted bool) (*subject, error) {
	if b := s.subjects[name]; b != nil && (b.live > 0 || deleted && len(b.versions) > 0) {
		return b, nil
	}
	return nil, noSubject(name)
}

// Versions returns the versions of a subject, in order.
func (s *State) Versions(name string, want Selection) (all []Version, err error) {
	b, err := s.subject(name, want.Deleted)
	if err != nil {
		return nil, err
	}
	for _, v := range b.versions {
		if want.has(v.deleted) {
			all = append(all, v.public())
		}
	}
	return all, nil
}

// Version returns one version of a subject. With deleted it also finds one that is deleted softly. It always
// finds one that a schema refers to, because some clients would otherwise fail at old records.
func (s *State) Version(name string, number int32, deleted bool) (Version, error) {
	if v := s.subjects[name].find(number); v != nil && len(v.referrers) > 0 {
		return v.public(), nil
	}
	v, err := s.version(name, number, deleted)
	if err != nil {
		return Version{}, err
	}
	return v.public(), nil
}

func (s *State) version(name string, number int32, deleted bool) (*version, error) {
	b, err := s.subject(name, deleted)
	if err != nil {
		return nil, err
	}
	v := b.find(number)
	if number == Latest {
		if v = b.latest(false); v == nil {
			v = b.latest(true)
		}
	}
	if v == nil || v.deleted && !deleted {
		return nil, NoVersion.With("Version %d not found.", number)
	}
	return v, nil
}

// WithProperties returns the newest version whose metadata has all the properties.
func (s *State) WithProperties(name string, want map[string]string, deleted bool) (Version, error) {
	b, err := s.subject(name, deleted)
	if err != nil {
		return Version{}, err
	}
	for v := range b.newestFirst(deleted) {
		has, matches := v.schema.properties, true
		for key, value := range want {
			if matches = has[key] == value && value != ""; !matches {
				break
			}
		}
		if matches {
			return v.public(), nil
		}
	}
	return Version{}, NoSchema.With("No version of subject '%s' has this metadata.", name)
}

func (s *Schema) parseProperties() map[string]string {
	var metadata struct {
		Properties map[string]string `json:"properties"`
	}
	_ = json.Unmarshal([]byte(s.Metadata), &metadata, jsonform.Partial) // other metadata has no properties
	return metadata.Properties
}

// IDOf returns the id of a GUID, or 0.
func (s *State) IDOf(guid [16]byte) int32 {
	if at := s.byGUID[guid]; at != nil {
		// An import can bring several ids for one GUID, of which the first may be deleted for good.
		for _, same := range s.byKey[at.Key] {
			if same.GUID == guid && len(same.uses) > 0 {
				return same.ID
			}
		}
	}
	return 0
}

// Uses returns the versions that have an id, with the softly deleted ones.
func (s *State) Uses(id int32) iter.Seq[Version] {
	return func(yield func(Version) bool) {
		if at := s.byID[id]; at != nil {
			for _, v := range at.uses {
				if !yield(v.public()) {
					return
				}
			}
		}
	}
}

// Referrers returns the live versions that refer to a version.
func (s *State) Referrers(name string, number int32) (all []Version, err error) {
	v, err := s.version(name, number, true)
	if err != nil {
		return nil, err
	}
	for _, schema := range v.referrers {
		for _, use := range schema.uses {
			if !use.deleted {
				all = append(all, use.public())
			}
		}
	}
	return all, nil
}
