package schemadef

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strconv"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// keywords compares the keywords of one reader's schema with those of a writer. The writer's values match
// all of its parts, so any part can prove a constraint.
type keywords struct {
	*jsonComparison

	r       *jsonschema.Schema
	writers []*jsonschema.Schema
	faults  report
	counts  map[*jsonschema.Schema]bool // results of countsUnevaluated
}

// ownKeywords compares all keywords of a reader but $ref, allOf, anyOf and oneOf.
func (c *jsonComparison) ownKeywords(r *jsonschema.Schema, writers []*jsonschema.Schema, types jsonTypes) report {
	c.spend(len(writers))
	k := &keywords{jsonComparison: c, r: r, writers: writers}
	if extra := types &^ ownTypes(r); extra != 0 {
		k.fail("the reader refuses the writer's values of type %s", extra)
		return k.faults
	}
	if r.Enum != nil {
		k.values(r.Enum.Values, types)
	}
	if r.Const != nil {
		k.values([]any{*r.Const}, types)
	}
	k.conditions()
	if types&(integerType|numberType) != 0 {
		k.numbers(types)
	}
	if types&stringType != 0 {
		k.strings()
	}
	if types&arrayType != 0 {
		k.arrays()
	}
	if types&objectType != 0 {
		k.objects()
	}
	return k.faults
}

func (k *keywords) fail(format string, args ...any) {
	k.faults.add(location(k.r, k.writers[0]), format, args...)
}

// need reports a keyword of the reader unless a part of the writer implies it.
func (k *keywords) need(keyword string, implied func(w *jsonschema.Schema) bool) {
	if k.spend(len(k.writers)); !slices.ContainsFunc(k.writers, implied) {
		k.fail("the reader's %s refuses values that the writer allows", keyword)
	}
}

// needSchema reports the faults of a part of the writer, unless another part has none. It prefers a part
// for which named is true.
func (k *keywords) needSchema(r *jsonschema.Schema, of func(w *jsonschema.Schema) (_ *jsonschema.Schema, named bool)) {
	var best report
	for _, part := range k.writers {
		w, named := of(part)
		faults := k.includes(r, w, anyType)
		if faults == nil {
			return
		}
		if best == nil || named {
			best = faults
		}
	}
	k.faults.merge(best)
}

// same says whether two optional schemas accept the same values.
func (k *keywords) same(a, b *jsonschema.Schema) bool {
	a, b = k.schemaOf(a), k.schemaOf(b)
	return k.includes(a, b, anyType) == nil && k.includes(b, a, anyType) == nil
}

// values compares the reader's enum or const.
func (k *keywords) values(listed []any, types jsonTypes) {
	if written, ok := listedValues(k.writers); ok {
		_, unlisted := k.partition(written, listed)
		if i := slices.IndexFunc(unlisted, func(value any) bool { return typeOf(value)&types != 0 }); i >= 0 {
			k.fail("the reader refuses the writer's value %s", jsonText(unlisted[i]))
		}
		return
	}
	has := func(value any) bool { return slices.ContainsFunc(listed, func(v any) bool { return v == value }) }
	if types&^(nullType|booleanType) != 0 || types&nullType != 0 && !has(nil) ||
		types&booleanType != 0 && (!has(true) || !has(false)) {
		k.fail("the reader accepts only listed values, but the writer has no such list")
	}
}

func (k *keywords) conditions() {
	r := k.r
	if r.Not != nil {
		k.need("not",
			func(w *jsonschema.Schema) bool { return w.Not != nil && k.includes(w.Not, r.Not, anyType) == nil })
	}
	if r.If != nil && (r.Then != nil || r.Else != nil) {
		k.need("if", func(w *jsonschema.Schema) bool {
			return w.If != nil && k.same(r.If, w.If) &&
				k.includes(k.schemaOf(r.Then), k.schemaOf(w.Then), anyType) == nil &&
				k.includes(k.schemaOf(r.Else), k.schemaOf(w.Else), anyType) == nil
		})
	}
}

// limits compares a pair of keywords such as minLength and maxLength.
func (k *keywords) limits(noun string, of func(*jsonschema.Schema) (least, most *int)) {
	least, most := of(k.r)
	if least != nil && *least > 0 {
		k.need("min"+noun, func(w *jsonschema.Schema) bool { n, _ := of(w); return n != nil && *n >= *least })
	}
	if most != nil {
		k.need("max"+noun, func(w *jsonschema.Schema) bool { _, n := of(w); return n != nil && *n <= *most })
	}
}

func (k *keywords) strings() {
	k.limits("Length", func(s *jsonschema.Schema) (_, _ *int) { return s.MinLength, s.MaxLength })
	if pattern := k.r.Pattern; pattern != nil {
		k.need("pattern", func(w *jsonschema.Schema) bool {
			return w.Pattern != nil && w.Pattern.String() == pattern.String()
		})
	}
}

func (k *keywords) numbers(types jsonTypes) {
	// bound compares one limit. sign is 1 for an upper limit, and -1 for a lower one.
	bound := func(keyword string, limit *big.Rat, exclusive bool, sign int) {
		if limit == nil {
			return
		}
		k.need(keyword, func(w *jsonschema.Schema) bool {
			closed, open := w.Maximum, w.ExclusiveMaximum
			if sign < 0 {
				closed, open = w.Minimum, w.ExclusiveMinimum
			}
			return open != nil && sign*open.Cmp(limit) <= 0 ||
				closed != nil && (sign*closed.Cmp(limit) < 0 || !exclusive && closed.Cmp(limit) == 0)
		})
	}
	bound("maximum", k.r.Maximum, false, 1)
	bound("exclusiveMaximum", k.r.ExclusiveMaximum, true, 1)
	bound("minimum", k.r.Minimum, false, -1)
	bound("exclusiveMinimum", k.r.ExclusiveMinimum, true, -1)
	if step := k.r.MultipleOf; step != nil && (types&numberType != 0 || !new(big.Rat).Inv(step).IsInt()) {
		k.need("multipleOf", func(w *jsonschema.Schema) bool {
			return w.MultipleOf != nil && new(big.Rat).Quo(w.MultipleOf, step).IsInt()
		})
	}
}

// items returns the schemas of the first elements of an array, and that of the others.
func (k *keywords) items(s *jsonschema.Schema) (first []*jsonschema.Schema, rest *jsonschema.Schema) {
	if tuple, ok := s.Items.([]*jsonschema.Schema); ok {
		first, rest = tuple, k.schemaOf(s.AdditionalItems)
	} else {
		one, _ := s.Items.(*jsonschema.Schema)
		first, rest = s.PrefixItems, k.schemaOf(cmp.Or(s.Items2020, one))
	}
	if rest == k.schemaOf(nil) && k.countsUnevaluated(s) {
		rest = k.schemaOf(s.UnevaluatedItems)
	}
	return first, rest
}

func (k *keywords) arrays() {
	r := k.r
	k.limits("Items", func(s *jsonschema.Schema) (_, _ *int) { return s.MinItems, s.MaxItems })
	if r.UniqueItems {
		k.need("uniqueItems", func(w *jsonschema.Schema) bool { return w.UniqueItems })
	}
	if r.Contains != nil {
		k.need("contains",
			func(w *jsonschema.Schema) bool { return w.Contains != nil && k.same(r.Contains, w.Contains) })
		k.limits("Contains",
			func(s *jsonschema.Schema) (_, _ *int) { return cmp.Or(s.MinContains, new(1)), s.MaxContains })
	}
	at := func(s *jsonschema.Schema, i int) (*jsonschema.Schema, bool) {
		first, rest := k.items(s)
		if i < len(first) {
			return first[i], true
		}
		return rest, rest != k.schemaOf(nil)
	}
	positions := 0
	for _, s := range append(slices.Clip(k.writers), r) {
		first, _ := k.items(s)
		positions = max(positions, len(first))
	}
	for i := 0; i <= positions; i++ { // the last position stands for all further ones
		if slices.ContainsFunc(k.writers,
			func(w *jsonschema.Schema) bool { return w.MaxItems != nil && *w.MaxItems <= i }) {
			return
		}
		switch read, _ := at(r, i); {
		case ownTypes(read) == 0:
			k.need("limit of "+strconv.Itoa(i)+" items", func(w *jsonschema.Schema) bool {
				written, _ := at(w, i)
				return ownTypes(written) == 0
			})
			return
		case read != k.schemaOf(nil):
			k.needSchema(read, func(w *jsonschema.Schema) (*jsonschema.Schema, bool) { return at(w, i) })
		}
	}
}

func (k *keywords) objects() {
	r := k.r
	k.limits("Properties", func(s *jsonschema.Schema) (_, _ *int) { return s.MinProperties, s.MaxProperties })
	required := map[string]bool{}
	for _, w := range k.writers {
		k.spend(len(w.Required))
		for _, name := range w.Required {
			required[name] = true
		}
	}
	for _, name := range r.Required {
		// As in Confluent's registry, a default stands in for a missing property.
		if k.spend(1); !required[name] && (r.Properties[name] == nil || r.Properties[name].Default == nil) {
			k.fail("the reader requires the property %q, but the writer does not", name)
		}
	}
	if r.PropertyNames != nil {
		k.need("propertyNames", func(w *jsonschema.Schema) bool {
			return k.includes(r.PropertyNames, k.schemaOf(w.PropertyNames), stringType) == nil
		})
	}
	k.dependencies(required)
	k.properties()
}

// dependenciesOf returns the properties and the schema that a property brings with it, in all drafts.
func dependenciesOf(s *jsonschema.Schema, name string) ([]string, *jsonschema.Schema) {
	names, _ := s.Dependencies[name].([]string)
	schema, _ := s.Dependencies[name].(*jsonschema.Schema)
	return append(slices.Clip(names), s.DependentRequired[name]...), cmp.Or(schema, s.DependentSchemas[name])
}

func (k *keywords) dependencies(required map[string]bool) {
	all := slices.Collect(maps.Keys(k.r.Dependencies))
	all = slices.AppendSeq(slices.AppendSeq(all, maps.Keys(k.r.DependentRequired)), maps.Keys(k.r.DependentSchemas))
	slices.Sort(all)
	for _, name := range all {
		names, schema := dependenciesOf(k.r, name)
		k.need("dependency of "+strconv.Quote(name), func(w *jsonschema.Schema) bool {
			has, written := dependenciesOf(w, name)
			k.spend(len(names) * (1 + len(has)/16))
			return !slices.ContainsFunc(names,
				func(n string) bool { return !required[n] && !slices.Contains(has, n) }) &&
				k.includes(k.schemaOf(schema), k.schemaOf(written), objectType) == nil
		})
	}
}
