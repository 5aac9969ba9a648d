package subjects

import (
	"fmt"
	"slices"

	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/schemadef"
)

// MaxName bounds the bytes of a subject's or a reference's name.
const MaxName = 1000

// Resolved is a text with all schemas that it uses.
type Resolved struct {
	Format     schemadef.Format
	Sources    []schemadef.Source
	References []registering.Reference // with numbers in place of Latest

	ids []int32 // of the References
}

// Resolve finds the references of a schema, also among the versions that are deleted softly.
func (s *State) Resolve(format schemadef.Format, text string, references []registering.Reference) (*Resolved, error) {
	r := &resolver{State: s, seen: map[registering.Reference]bool{}}
	r.Format = format
	if len(references) > schemadef.MaxReferences {
		return nil, errManyReferences
	}
	for _, ref := range references {
		v, err := r.find(ref)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(r.References, func(other registering.Reference) bool {
			return other.Name == ref.Name && (other.Subject != ref.Subject || other.Version != v.number)
		}) {
			return nil, InvalidSchema.With("Two references have the name %q.", ref.Name)
		}
		ref.Version = v.number
		r.References, r.ids = append(r.References, ref), append(r.ids, v.schema.ID)
	}
	return &r.Resolved, r.add("", text, r.References)
}

var errManyReferences = InvalidSchema.With(
	"The schema has more than %d references, with those of its references.", schemadef.MaxReferences)

type resolver struct {
	*State
	Resolved

	seen map[registering.Reference]bool
	size int
}

func (r *resolver) find(ref registering.Reference) (*version, error) {
	if ref.Name == "" || len(ref.Name) > MaxName {
		return nil, InvalidSchema.With("The reference to subject %.200q needs a name of 1 to %d bytes.",
			ref.Subject, MaxName)
	}
	v, err := r.version(ref.Subject, ref.Version, true)
	if err != nil {
		return nil, InvalidSchema.With("The reference %q names version %d of subject %.200q, which does not exist.",
			ref.Name, ref.Version, ref.Subject)
	}
	if v.schema.Format != r.Format {
		return nil, InvalidSchema.With("The reference %q is %s, but the schema is %s.", ref.Name, v.schema.Format,
			r.Format)
	}
	return v, nil
}

func (r *resolver) add(name, text string, references []registering.Reference) error {
	if r.size += len(name) + len(text); r.size > schemadef.MaxSchemaBytes {
		return InvalidSchema.With("The schema is larger than %d MiB with its references.", schemadef.MaxSchemaBytes>>20)
	}
	for _, ref := range references {
		if r.seen[ref] {
			continue
		}
		if r.seen[ref] = true; len(r.seen) > schemadef.MaxReferences {
			return errManyReferences
		}
		v, err := r.find(ref)
		if err == nil {
			err = r.add(ref.Name, v.schema.Text, v.schema.References)
		}
		if err != nil {
			return err
		}
	}
	r.Sources = append(r.Sources, schemadef.Source{Name: name, Text: text})
	return nil
}

// Candidate is a schema that a client has sent. Its Schema lacks the id, and may lack the GUID.
type Candidate struct {
	Schema

	ids []int32 // of its references
}

// Candidate returns the schema of a parsed text. The key covers the ids of the references, because the
// number of a version can be used again after a permanent deletion.
func (r *Resolved) Candidate(d *schemadef.Definition, metadata, ruleSet string) (*Candidate, error) {
	c := &Candidate{ids: r.ids, Schema: Schema{
		Format: r.Format, Text: d.Text, Serialized: d.Serialized, References: r.References,
		Metadata: metadata, RuleSet: ruleSet,
	}}
	own := r.Sources[len(r.Sources)-1].Text
	size := len(d.Text) - len(own) // a descriptor grows when it is printed
	for _, source := range r.Sources {
		size += len(source.Name) + len(source.Text)
	}
	if size > schemadef.MaxSchemaBytes {
		return nil, InvalidSchema.With("As a text, the schema is larger than %d MiB with its references.",
			schemadef.MaxSchemaBytes>>20)
	}
	references := make([]string, len(r.References))
	for i, ref := range r.References {
		references[i] = fmt.Sprintf("%q %q %d %d", ref.Name, ref.Subject, ref.Version, r.ids[i])
	}
	slices.Sort(references)
	c.Key = schemadef.FingerprintOf(append(slices.Compact(references), string(d.Fingerprint[:]))...)
	return c, nil
}

// checkReferences refuses a candidate whose references were deleted since Resolve, or, unless deleted is set,
// before it.
func (s *State) checkReferences(c *Candidate, deleted bool) error {
	for i, ref := range c.References {
		if v := s.subjects[ref.Subject].find(ref.Version); v == nil || v.schema.ID != c.ids[i] || v.deleted &&
			!deleted {
			return InvalidSchema.With("The reference %q names version %d of subject '%s', which is deleted.",
				ref.Name, ref.Version, ref.Subject)
		}
	}
	return nil
}
