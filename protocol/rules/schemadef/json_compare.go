package schemadef

import (
	"encoding/json/v2"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"balsa/internal/jsonform"
)

// jsonSchema can read a writer if it accepts every value that the writer accepts. That cannot be decided
// for all schemas, so the comparison goes keyword by keyword, and reports a fault where it finds no proof.
// As in Confluent's registry, it ignores `format`, and that the branches of a oneOf must not overlap.
type jsonSchema struct{ *Validator }

func parseJSONSchema(files []Source) (*Definition, error) {
	v := NewValidator(files)
	if v.schema, v.err = v.compile(); v.err != nil {
		return nil, v.err
	}
	// The compiler has parsed this text, so nothing below fails.
	text, _ := CompactJSON([]byte(files[len(files)-1].Text))
	document, _ := ParseJSON(text)
	return &Definition{
		Format: JSON, Text: string(text), parsed: jsonSchema{v},
		Fingerprint: FingerprintOf(string(JSON), jsonText(document)),
	}, nil
}

func (s jsonSchema) compare(writer reader, policy Policy, to *report) {
	w := writer.(jsonSchema)
	s.left, s.matching, w.left, w.matching = MaxValueBytes, 0, MaxValueBytes, 0
	c := &jsonComparison{lenient: policy == Lenient, known: map[jsonPair]report{}}
	c.families = map[*jsonschema.Schema]family{}
	*to = c.includes(s.schema, w.schema, anyType)
}

// jsonTypes is a set of the types of values. Here a number is one that is not an integer.
type jsonTypes uint8

const (
	nullType jsonTypes = 1 << iota
	booleanType
	integerType
	numberType
	stringType
	arrayType
	objectType
	anyType = objectType<<1 - 1
)

func typeNames() []string {
	return []string{"null", "boolean", "integer", "number", "string", "array", "object"}
}

func (t jsonTypes) String() string {
	var names []string
	for i, name := range typeNames() {
		if t&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// ownTypes returns the types that a schema allows by its keyword `type`.
func ownTypes(s *jsonschema.Schema) (types jsonTypes) {
	switch {
	case s.Bool != nil && !*s.Bool:
		return 0
	case s.Types == nil:
		return anyType
	}
	for _, name := range s.Types.ToStrings() {
		if types |= 1 << slices.Index(typeNames(), name); name == "number" {
			types |= integerType
		}
	}
	return types
}

// jsonPair is a question: does the reader accept all values of these types that the writer accepts?
type jsonPair struct {
	reader, writer *jsonschema.Schema
	types          jsonTypes
}

type jsonComparison struct {
	steps

	lenient bool
	// known has the answers. A question that is still open counts as proved, which ends a recursion.
	known    map[jsonPair]report
	proved   []jsonPair                    // in order; each may rely on an earlier, open question
	families map[*jsonschema.Schema]family // results of inPlace

	anything, nothing *jsonschema.Schema // for absent and boolean keywords
}

// schemaOf returns the value of a keyword as a schema.
func (c *jsonComparison) schemaOf(value any) *jsonschema.Schema {
	if c.anything == nil {
		c.anything, c.nothing = &jsonschema.Schema{Bool: new(true)}, &jsonschema.Schema{Bool: new(false)}
	}
	if s, ok := value.(*jsonschema.Schema); ok && s != nil {
		return s
	}
	if value == false {
		return c.nothing
	}
	return c.anything
}

// includes returns the reasons why a reader may refuse a value of a writer.
func (c *jsonComparison) includes(r, w *jsonschema.Schema, types jsonTypes) (faults report) {
	c.spend(1)
	pair := jsonPair{r, w, types}
	if faults, ok := c.known[pair]; ok {
		return faults
	}
	before := len(c.proved)
	c.known[pair], c.proved = nil, append(c.proved, pair)
	c.depth++
	faults = c.decide(r, w, types)
	c.depth--
	if faults != nil {
		for _, later := range c.proved[before:] { // their proofs may have assumed this one
			delete(c.known, later)
		}
		c.known[pair], c.proved = faults, c.proved[:before]
	}
	return faults
}

func (c *jsonComparison) decide(r, w *jsonschema.Schema, types jsonTypes) (faults report) {
	writers := c.conjuncts(w)
	for _, part := range writers {
		types &= ownTypes(part)
	}
	if types == 0 {
		return nil
	}
	for _, part := range c.conjuncts(r) {
		faults.merge(c.ownKeywords(part, writers, types))
		for _, branches := range unions(part) {
			faults.merge(c.union(part, branches, w, types))
		}
	}
	if faults == nil {
		return nil
	}
	if values, ok := listedValues(writers); ok {
		return c.acceptsAll(r, w, values, types)
	}
	// The writer's branches may each have the constraints that it lacks as a whole.
	for _, part := range writers {
		for _, branches := range unions(part) {
			var inBranches report
			for _, branch := range branches {
				inBranches.merge(c.includes(r, branch, types))
			}
			if inBranches == nil {
				return nil
			}
			if part.Types == nil && part.Properties == nil { // then these faults say more
				faults = inBranches
			}
		}
	}
	return faults
}

// conjuncts returns a schema, and all schemas that its values must match by $ref and allOf.
func (c *jsonComparison) conjuncts(s *jsonschema.Schema) []*jsonschema.Schema {
	all := []*jsonschema.Schema{s}
	for i := 0; i < len(all); i++ {
		more := append(slices.Clip(all[i].AllOf), all[i].Ref, all[i].RecursiveRef)
		if dynamic := all[i].DynamicRef; dynamic != nil {
			more = append(more, dynamic.Ref)
		}
		for _, next := range more {
			if c.spend(1 + len(all)/16); next != nil && !slices.Contains(all, next) {
				all = append(all, next)
			}
		}
	}
	return all
}

// unions returns the lists of anyOf and oneOf.
func unions(s *jsonschema.Schema) [][]*jsonschema.Schema {
	return slices.DeleteFunc([][]*jsonschema.Schema{s.AnyOf, s.OneOf}, func(branches []*jsonschema.Schema) bool {
		return len(branches) == 0
	})
}

// listedValues returns the values of the first const or enum.
func listedValues(parts []*jsonschema.Schema) (values []any, ok bool) {
	for _, s := range parts {
		if s.Const != nil {
			return []any{*s.Const}, true
		}
		if s.Enum != nil {
			return s.Enum.Values, true
		}
	}
	return nil, false
}

// acceptsAll validates the values of a writer that lists them, up to the first fault. Each validation
// searches the lists, so the values that the reader's list lacks go first.
func (c *jsonComparison) acceptsAll(r, w *jsonschema.Schema, values []any, types jsonTypes) (faults report) {
	read, _ := listedValues(c.conjuncts(r))
	listed, unlisted := c.partition(values, read)
	accepts := func(s *jsonschema.Schema, value any, listed int) bool {
		if _, isText := value.(string); isText { // numbers are compared as fractions, which takes far longer
			listed /= 16
		}
		c.spend(10 + 4*listed)
		return s.Validate(value) == nil
	}
	for _, value := range slices.Concat(unlisted, listed) {
		if typeOf(value)&types != 0 && !accepts(r, value, len(read)) && accepts(w, value, len(values)) {
			faults.add(location(r, w), "the reader refuses the writer's value %s", jsonText(value))
			break
		}
	}
	return faults
}

// partition divides values by whether a list has them in the same spelling.
func (c *jsonComparison) partition(values, list []any) (listed, unlisted []any) {
	spell := func(value any) string {
		text := jsonText(value)
		c.spend(1 + len(text)/4)
		return text
	}
	known := make(map[string]bool, len(list))
	for _, value := range list {
		known[spell(value)] = true
	}
	for _, value := range values {
		if known[spell(value)] {
			listed = append(listed, value)
		} else {
			unlisted = append(unlisted, value)
		}
	}
	return listed, unlisted
}

func jsonText(value any) string {
	text, _ := json.Marshal(value, jsonform.Stable) // it was JSON before
	return string(text)
}

func typeOf(value any) jsonTypes {
	switch value.(type) {
	case nil:
		return nullType
	case bool:
		return booleanType
	case string:
		return stringType
	case []any:
		return arrayType
	case map[string]any:
		return objectType
	}
	return integerType | numberType
}

// union looks for a branch of the reader that accepts the writer's values, type by type.
func (c *jsonComparison) union(
	r *jsonschema.Schema, branches []*jsonschema.Schema, w *jsonschema.Schema, types jsonTypes,
) (faults report) {
	for t := nullType; t <= objectType; t <<= 1 {
		accepts := func(branch *jsonschema.Schema) bool { return c.includes(branch, w, t) == nil }
		if t&types == 0 || c.coversBranches(branches, w, t) || slices.ContainsFunc(branches, accepts) {
			continue
		}
		candidates := slices.DeleteFunc(slices.Clone(branches), func(b *jsonschema.Schema) bool {
			return slices.ContainsFunc(c.conjuncts(b),
				func(part *jsonschema.Schema) bool { return ownTypes(part)&t == 0 })
		})
		if len(candidates) == 1 {
			faults.merge(c.includes(candidates[0], w, t))
		} else {
			faults.add(location(r, w), "no branch of the reader accepts all of the writer's values of type %s", t)
		}
	}
	return faults
}

// coversBranches says whether each branch of one of the writer's unions fits some branch of the reader.
func (c *jsonComparison) coversBranches(readers []*jsonschema.Schema, w *jsonschema.Schema, t jsonTypes) bool {
	for _, part := range c.conjuncts(w) {
		for _, writers := range unions(part) {
			covered, at := true, 0
			for i := 0; i < len(writers) && covered; i++ {
				// Most branches keep their order, so the search goes on at the last match.
				covered = false
				for tried := 0; tried < len(readers) && !covered; tried++ {
					if covered = c.includes(readers[at], writers[i], t) == nil; !covered {
						at = (at + 1) % len(readers)
					}
				}
			}
			if covered {
				return true
			}
		}
	}
	return false
}

// location returns the JSON pointer of the first schema that has one.
func location(schemas ...*jsonschema.Schema) string {
	for _, s := range schemas {
		if s.Location != "" {
			return strings.TrimPrefix(s.Location, jsonBase)
		}
	}
	return "#"
}
