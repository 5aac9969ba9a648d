package schemadef

import (
	"maps"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// properties compares the schemas of an object's properties: the named ones, then those of patterns, then
// all others.
func (k *keywords) properties() {
	r := k.r
	if len(r.Properties)+len(r.PatternProperties) == 0 && k.others(r) == k.schemaOf(nil) {
		return
	}
	names := map[string]bool{}
	all := k.nested(r)
	for _, w := range k.writers {
		all = append(all, k.nested(w)...)
	}
	for _, s := range all {
		k.spend(len(s.Properties))
		for name := range s.Properties {
			names[name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		k.property(name)
	}
	for _, pattern := range patternsOf(r) {
		k.pattern(pattern)
	}
	if k.others(r) == k.schemaOf(nil) {
		return
	}
	k.need("additionalProperties", func(w *jsonschema.Schema) bool {
		for _, pattern := range patternsOf(w) {
			if patternSchema(r, pattern) == nil &&
				k.includes(k.others(r), w.PatternProperties[pattern], anyType) != nil {
				return false
			}
		}
		return k.includes(k.others(r), k.others(w), anyType) == nil
	})
}

// others returns the schema of the properties that a schema does not describe.
func (k *keywords) others(s *jsonschema.Schema) *jsonschema.Schema {
	if s.AdditionalProperties == nil && k.countsUnevaluated(s) {
		return k.schemaOf(s.UnevaluatedProperties)
	}
	return k.schemaOf(s.AdditionalProperties)
}

// describing returns the schemas that a property must match by its name or by a pattern.
func (k *keywords) describing(s *jsonschema.Schema, name string) (all []*jsonschema.Schema) {
	if named := s.Properties[name]; named != nil {
		all = append(all, named)
	}
	k.spend(1 + 10*len(s.PatternProperties))
	for _, pattern := range patternsOf(s) {
		if pattern.MatchString(name) {
			all = append(all, s.PatternProperties[pattern])
		}
	}
	return all
}

// applying returns the schemas that a property must match, and whether s describes it.
func (k *keywords) applying(s *jsonschema.Schema, name string) (all []*jsonschema.Schema, described bool) {
	if all = k.describing(s, name); all != nil {
		return all, true
	}
	if slices.ContainsFunc(k.nested(s)[1:], func(n *jsonschema.Schema) bool { return k.describing(n, name) != nil }) {
		return []*jsonschema.Schema{k.schemaOf(nil)}, true
	}
	return []*jsonschema.Schema{k.others(s)}, false
}

func (k *keywords) property(name string) {
	var written []*jsonschema.Schema
	known := false // to the writer
	for _, w := range k.writers {
		if all, described := k.applying(w, name); described {
			written, known = append(written, all...), true
		} else {
			written = slices.Insert(written, 0, all...) // the faults of the last one are reported
		}
	}
	all, described := k.applying(k.r, name)
	for _, read := range all {
		var faults report
		for _, w := range written {
			if faults = k.includes(read, w, anyType); faults == nil {
				break
			}
		}
		switch open := written[len(written)-1].Bool != nil; {
		case faults == nil, !known && open && k.namesAll():
		case !known && open:
			k.faults.add(location(read),
				"the writer does not describe the property %q, so its records may have any value there; "+
					"set additionalProperties to false from the first version on, or use the policy LENIENT", name)
		case !described && ownTypes(read) == 0:
			k.fail("the reader does not allow the writer's property %q", name)
		default:
			k.faults.merge(faults)
		}
	}
}

// pattern compares a pattern of the reader with the same pattern of the writer, or else with all
// properties that the writer does not name.
func (k *keywords) pattern(pattern jsonschema.Regexp) {
	read := k.r.PatternProperties[pattern]
	k.need("patternProperties "+pattern.String(), func(w *jsonschema.Schema) bool {
		if same := patternSchema(w, pattern); same != nil {
			return k.includes(read, same, anyType) == nil
		}
		for _, other := range patternsOf(w) {
			if k.includes(read, w.PatternProperties[other], anyType) != nil {
				return false
			}
		}
		return k.namesAll() && k.others(w).Bool != nil || k.includes(read, k.others(w), anyType) == nil
	})
}

func patternsOf(s *jsonschema.Schema) []jsonschema.Regexp {
	return slices.SortedFunc(maps.Keys(s.PatternProperties), func(a, b jsonschema.Regexp) int {
		return strings.Compare(a.String(), b.String())
	})
}

// patternSchema returns the schema that s has for a pattern with the same text, or nil.
func patternSchema(s *jsonschema.Schema, pattern jsonschema.Regexp) *jsonschema.Schema {
	for other, schema := range s.PatternProperties {
		if other.String() == pattern.String() {
			return schema
		}
	}
	return nil
}

// namesAll says whether the writer's records are assumed to have only the properties that it names. A list of
// values shows which they really have.
func (k *keywords) namesAll() bool {
	_, listed := listedValues(k.writers)
	return k.lenient && !listed
}
