package subjects

import (
	"cmp"
	"slices"
	"strings"

	"balsa/protocol/rules/schemadef"
)

// Level is a level of compatibility, such as BACKWARD_TRANSITIVE.
type Level string

// levels returns all levels.
func levels() []Level {
	return []Level{
		"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE",
	}
}

// Backward says whether a new schema must read the records of an earlier one.
func (l Level) Backward() bool { return l.is("BACKWARD") || l.is("FULL") }

// Forward says whether an earlier schema must read the records of a new one.
func (l Level) Forward() bool { return l.is("FORWARD") || l.is("FULL") }

func (l Level) is(prefix string) bool { return strings.HasPrefix(string(l), prefix) }

func (l Level) transitive() bool { return strings.HasSuffix(string(l), "_TRANSITIVE") }

// Mode says which changes are allowed.
type Mode string

// The modes.
const (
	ReadWrite Mode = "READWRITE"
	ReadOnly  Mode = "READONLY"
	// ReadOnlyOverride, as the global mode, also holds for subjects that have their own.
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	// Import lets clients choose ids and versions, and skips the check of compatibility.
	Import Mode = "IMPORT"
)

// Config says how new versions are checked. An empty field is inherited.
type Config struct {
	Level  Level            `json:"compatibilityLevel,omitempty"`
	Policy schemadef.Policy `json:"compatibilityPolicy,omitempty"`
	// Group names a property of the metadata. Only versions with the same value are compared.
	Group string `json:"compatibilityGroup,omitempty"`
	// Normalize has no effect, because schemas are always identified by a normal form.
	Normalize *bool `json:"normalize,omitzero"`
}

// or fills the empty fields from another config.
func (c Config) or(other Config) Config {
	return Config{
		cmp.Or(c.Level, other.Level), cmp.Or(c.Policy, other.Policy), cmp.Or(c.Group, other.Group),
		cmp.Or(c.Normalize, other.Normalize),
	}
}

// Settings are those of a subject, or the global ones.
type Settings struct {
	Config

	Mode Mode
}

// Own returns the settings that a subject has itself. The empty name stands for the global ones.
func (s *State) Own(name string) Settings {
	if b := s.subjects[name]; b != nil {
		return b.settings
	}
	return Settings{}
}

// Effective returns the settings that hold for a subject.
func (s *State) Effective(name string) Settings {
	own, global := s.Own(name), s.Own("")
	if global.Mode == ReadOnlyOverride {
		own.Mode = global.Mode
	}
	return Settings{own.or(global.Config).or(Config{Level: "BACKWARD"}), cmp.Or(own.Mode, global.Mode, ReadWrite)}
}

// checkWritable refuses a change in a read-only mode.
func (s *State) checkWritable(name string) error {
	if mode := s.Effective(name).Mode; mode == ReadOnly || mode == ReadOnlyOverride {
		return NotPermitted.With("%s is in read-only mode.", describe(name))
	}
	return nil
}

func describe(subject string) string {
	if subject == "" {
		return "The registry"
	}
	return "Subject '" + subject + "'"
}

// SetConfig changes the fields of the subject's config that c has.
func (s *State) SetConfig(e *Entry, c Config) error {
	if c.Level != "" && !slices.Contains(levels(), c.Level) {
		return InvalidConfig.With("Invalid compatibility level %.50q: want one of %v.", c.Level, levels())
	}
	if c.Policy != "" && c.Policy != schemadef.Strict && c.Policy != schemadef.Lenient {
		return InvalidConfig.With("Invalid compatibility policy %.50q: want STRICT or LENIENT.", c.Policy)
	}
	if len(c.Group) > MaxName {
		return InvalidConfig.With("The compatibility group is longer than %d bytes.", MaxName)
	}
	own := s.Own(e.Subject)
	if c.Normalize != nil && own.Normalize != nil && *c.Normalize == *own.Normalize {
		c.Normalize = nil // so that an equal config compares equal
	}
	if s.set(e, Settings{c.or(own.Config), own.Mode}); !e.Changes() {
		return nil
	}
	return s.checkWritable(e.Subject)
}

// DeleteConfig removes the subject's own config.
func (s *State) DeleteConfig(e *Entry) error {
	own := s.Own(e.Subject)
	if own.Config == (Config{}) && e.Subject != "" {
		return noSubject(e.Subject)
	}
	s.set(e, Settings{Mode: own.Mode})
	e.deletes = true
	return s.checkWritable(e.Subject)
}

// SetMode changes the subject's mode. Without force, only an empty subject or registry can enter Import.
func (s *State) SetMode(e *Entry, mode Mode, force bool) error {
	if !slices.Contains([]Mode{ReadWrite, ReadOnly, ReadOnlyOverride, Import}, mode) {
		return InvalidMode.With("Invalid mode %.50q: want READWRITE, READONLY, READONLY_OVERRIDE or IMPORT.", mode)
	}
	if mode == Import && !force && s.Effective(e.Subject).Mode != Import && s.hasVersions(e.Subject) {
		return NotPermitted.With("%s has versions, so the mode IMPORT needs force=true.", describe(e.Subject))
	}
	s.set(e, Settings{s.Own(e.Subject).Config, mode})
	return nil
}

// DeleteMode removes the subject's own mode.
func (s *State) DeleteMode(e *Entry) error {
	own := s.Own(e.Subject)
	if own.Mode == "" && e.Subject != "" {
		return noSubject(e.Subject)
	}
	s.set(e, Settings{Config: own.Config})
	e.deletes = true
	return nil
}

func (s *State) set(e *Entry, to Settings) {
	if to != s.Own(e.Subject) {
		e.Settings = &to
	}
}

func (s *State) hasVersions(name string) bool {
	if name != "" {
		return s.subjects[name].latest(false) != nil
	}
	for _, b := range s.subjects {
		if b.live > 0 {
			return true
		}
	}
	return false
}
