package schemadef

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/avro/atype"
)

// avroType is a node of a valid schema, with its names resolved. It can have cycles.
//
// It is compared by "Schema Resolution" of Avro's specification, as Apache Avro's library for Java reads
// that. avro.CheckCompatibility accepts more: it gives each optional field a default, and finds an alias in
// any namespace. Java's consumers would then fail.
type avroType struct {
	kind       string
	name       string   // the full one; empty unless it is a record, an enum or a fixed
	aliases    []string // likewise
	size       string
	symbols    []string
	hasDefault bool // of an enum
	fields     []avroField
	children   []*avroType // the branches of a union, or the one type of the elements
}

type avroField struct {
	names      []string // its name, and its aliases
	hasDefault bool
	of         *avroType
}

const (
	avroUnion = "union"
	pairCost  = 20 // steps for an entry of avroComparison.known
)

// avroTypes are the named types of a schema, by their full names.
type avroTypes map[string]*avroType

// build returns the type of a node of LinkAvro.
func (named avroTypes) build(node any) *avroType {
	switch node := node.(type) {
	case string:
		if t := named[node]; t != nil && !isAvroPrimitive(node) {
			return t
		}
		return &avroType{kind: node}
	case []any:
		t := &avroType{kind: avroUnion}
		for _, branch := range node {
			t.children = append(t.children, named.build(branch))
		}
		return t
	}
	object, _ := node.(map[string]any)
	t := &avroType{kind: fmt.Sprint(object["type"])}
	if name, namespace, ok := avroName(object, ""); ok {
		t.name = strings.TrimPrefix(namespace+"."+name, ".")
		named[t.name] = t
		for _, alias := range texts(object["aliases"]) {
			if !strings.Contains(alias, ".") {
				alias = namespace + "." + alias
			}
			t.aliases = append(t.aliases, strings.TrimPrefix(alias, "."))
		}
	}
	switch t.kind {
	case atype.Array:
		t.children = []*avroType{named.build(object["items"])}
	case atype.Map:
		t.children = []*avroType{named.build(object["values"])}
	case atype.Fixed:
		t.size = fmt.Sprint(object["size"])
	case atype.Enum:
		t.symbols, t.hasDefault = slices.Sorted(slices.Values(texts(object["symbols"]))), object["default"] != nil
	case atype.Record, avroError:
		t.kind = atype.Record
		for _, field := range avroFields(object) {
			_, hasDefault := field["default"]
			names := append([]string{fmt.Sprint(field["name"])}, texts(field["aliases"])...)
			t.fields = append(t.fields, avroField{names, hasDefault, named.build(field["type"])})
		}
	}
	return t
}

// texts returns the strings of a JSON array.
func texts(value any) (all []string) {
	list, _ := value.([]any)
	for _, element := range list {
		if text, ok := element.(string); ok {
			all = append(all, text)
		}
	}
	return all
}

func (t *avroType) String() string { return strings.TrimSpace(t.kind + " " + t.name) }

func (t *avroType) compare(writer reader, _ Policy, to *report) {
	c := &avroComparison{known: map[[2]*avroType]report{}}
	*to = c.reads(t, writer.(*avroType))
}

type avroComparison struct {
	steps

	// known has the faults of pairs of named types. A pair that is still open has none, which ends a recursion.
	known map[[2]*avroType]report
}

// reads returns the reasons why a reader cannot resolve a writer. Their paths begin at the two types.
func (c *avroComparison) reads(r, w *avroType) (faults report) {
	c.spend(1)
	c.depth++
	defer func() { c.depth-- }()
	switch {
	case w.kind == avroUnion:
		for _, branch := range w.children {
			faults.merge(c.reads(r, branch))
		}
	case r.kind == avroUnion:
		return c.union(r, w)
	case !c.matches(r, w):
		faults.add("", "the reader has %s, but the writer %s", r, w)
	case r.name != "":
		pair := [2]*avroType{r, w}
		if _, ok := c.known[pair]; !ok {
			c.spend(pairCost)
			c.known[pair] = nil
			c.known[pair] = c.named(r, w)
		}
		return c.known[pair]
	case len(r.children) > 0:
		return c.reads(r.children[0], w.children[0])
	}
	return faults
}

// matches says whether two types have the same kind and name, or the writer's can be promoted.
func (c *avroComparison) matches(r, w *avroType) bool {
	short := func(t *avroType) string { return t.name[strings.LastIndexByte(t.name, '.')+1:] }
	if c.spend(1 + len(r.aliases)); r.kind == w.kind {
		return short(r) == short(w) || slices.Contains(r.aliases, w.name)
	}
	numbers := []string{atype.Int, atype.Long, atype.Float, atype.Double}
	if from := slices.Index(numbers, w.kind); from >= 0 {
		return slices.Index(numbers, r.kind) > from
	}
	return r.kind == atype.String && w.kind == atype.Bytes || r.kind == atype.Bytes && w.kind == atype.String
}

func (c *avroComparison) union(r, w *avroType) (faults report) {
	// Many branches may have the writer's short name, so the one with its full name goes first.
	if w.name != "" {
		c.spend(len(r.children) / 16)
		i := slices.IndexFunc(r.children, func(b *avroType) bool { return b.name == w.name })
		if i >= 0 && c.reads(r.children[i], w) == nil {
			return nil
		}
	}
	for _, branch := range r.children {
		if c.matches(branch, w) {
			if faults = c.reads(branch, w); faults == nil {
				return nil
			}
		}
	}
	if faults == nil {
		faults.add("", "no branch of the reader's union reads the writer's %s", w)
	}
	return faults
}

func (c *avroComparison) named(r, w *avroType) (faults report) {
	c.spend(len(w.symbols) + len(w.fields))
	if r.size != w.size {
		faults.add("", "%s has %s bytes in the reader, but %s in the writer", r, r.size, w.size)
	}
	for _, symbol := range w.symbols {
		if _, has := slices.BinarySearch(r.symbols, symbol); !has && !r.hasDefault {
			faults.add("", "the reader's %s lacks the symbol %s, and has no default", r, symbol)
		}
	}
	written := make(map[string]*avroType, len(w.fields))
	for _, field := range w.fields {
		written[field.names[0]] = field.of
	}
	for _, field := range r.fields {
		c.spend(len(field.names))
		name := field.names[0]
		found := slices.DeleteFunc(slices.Clone(field.names), func(name string) bool { return written[name] == nil })
		slices.Sort(found)
		switch found = slices.Compact(found); {
		case len(found) > 1:
			faults.add(name, "by its aliases it stands for several fields of the writer")
		case len(found) == 1:
			for _, fault := range c.reads(field.of, written[found[0]]) {
				faults.add(strings.TrimSuffix(name+"."+fault.Path, "."), "%s", fault.Reason)
			}
		case !field.hasDefault:
			faults.add(name, "the writer lacks this field, and it has no default in the reader")
		}
	}
	return faults
}
