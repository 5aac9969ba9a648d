package schemadef

import (
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// unevaluatedProperties and unevaluatedItems apply to what no subschema for the same value has described. If
// such subschemas hold only under conditions, that depends on the value. The comparison then needs the
// writer to have the same conditions in the same order.

// conditional returns the subschemas for the same value that hold only for some values.
func conditional(s *jsonschema.Schema) []*jsonschema.Schema {
	all := slices.Concat(s.AnyOf, s.OneOf, []*jsonschema.Schema{s.If, s.Then, s.Else, s.Contains})
	for _, name := range slices.Sorted(maps.Keys(s.DependentSchemas)) {
		all = append(all, s.DependentSchemas[name])
	}
	return slices.DeleteFunc(all, func(sub *jsonschema.Schema) bool { return sub == nil })
}

type family struct {
	all   []*jsonschema.Schema
	plain bool
}

// inPlace returns a schema and all its subschemas for the same value. plain says that they hold for all
// values, and only name properties.
func (k *keywords) inPlace(s *jsonschema.Schema) (all []*jsonschema.Schema, plain bool) {
	if known, ok := k.families[s]; ok {
		return slices.Clip(known.all), known.plain
	}
	defer func() { k.families[s] = family{slices.Clip(all), plain} }()
	all, plain = k.conjuncts(s), true
	for i := 0; i < len(all); i++ {
		part := all[i]
		for _, sub := range conditional(part) {
			if k.spend(1 + len(all)/16); !slices.Contains(all, sub) {
				all = append(all, k.conjuncts(sub)...)
			}
			plain = false
		}
		plain = plain && (i == 0 || !describesUnnamed(part))
	}
	return all, plain
}

func describesUnnamed(s *jsonschema.Schema) bool {
	return s.AdditionalProperties != nil || s.UnevaluatedProperties != nil || s.PatternProperties != nil ||
		s.Items != nil || s.Items2020 != nil || s.PrefixItems != nil || s.UnevaluatedItems != nil
}

func hasUnevaluated(s *jsonschema.Schema) bool {
	return s.UnevaluatedProperties != nil || s.UnevaluatedItems != nil
}

// countsUnevaluated says whether the two keywords can stand for additionalProperties and items. That makes a
// reader only stricter. It is wrong for a writer whose subschemas allow more, unless the reader's do too.
func (k *keywords) countsUnevaluated(s *jsonschema.Schema) bool {
	if s == k.r || !hasUnevaluated(s) {
		return true
	}
	if _, known := k.counts[s]; !known {
		if k.counts == nil {
			k.counts = map[*jsonschema.Schema]bool{}
		}
		k.counts[s] = k.allowsNoMore(s)
	}
	return k.counts[s]
}

// allowsNoMore says whether the subschemas of a writer describe no members that those of the reader lack.
func (k *keywords) allowsNoMore(s *jsonschema.Schema) bool {
	written, plain := k.inPlace(s)
	if plain {
		return true
	}
	read, _ := k.inPlace(k.r)
	if len(read) < len(written) || !slices.Equal(present(k.r), present(s)) {
		return false
	}
	for i := 1; i < len(written); i++ {
		if k.includes(read[i], written[i], anyType) != nil || !slices.Equal(present(read[i]), present(written[i])) ||
			len(read[i].PrefixItems) < len(written[i].PrefixItems) {
			return false
		}
	}
	return true
}

// present says which of the keywords that describe unnamed members a schema has.
func present(s *jsonschema.Schema) []bool {
	return []bool{
		s.AdditionalProperties != nil, s.UnevaluatedProperties != nil, s.PatternProperties != nil, s.Items2020 != nil,
		s.UnevaluatedItems != nil, s.Contains != nil, s.If != nil, s.Then != nil, s.Else != nil,
	}
}

// nested returns the schemas whose properties count as described for s. Those of a reader's conditions
// count only if the writer has such conditions too.
func (k *keywords) nested(s *jsonschema.Schema) []*jsonschema.Schema {
	if s.AdditionalProperties != nil || s.UnevaluatedProperties == nil {
		return []*jsonschema.Schema{s}
	}
	alike := func(w *jsonschema.Schema) bool { return w.UnevaluatedProperties != nil && k.countsUnevaluated(w) }
	if s == k.r && !slices.ContainsFunc(k.writers, alike) {
		return k.conjuncts(s)
	}
	all, _ := k.inPlace(s)
	return all
}
