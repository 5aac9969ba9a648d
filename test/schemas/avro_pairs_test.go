//go:build schemas

package schemas

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// An avroType is a node of a schema's graph. All uses of a named type share one node.
type avroType struct {
	kind            string         // a primitive, record, enum, fixed, array, map or union
	logical         map[string]any // logicalType and its attributes
	name, namespace string
	aliases         []string
	fields          []avroField
	symbols         []string
	enumDefault     bool // the first symbol is the default
	size            int
	members         []*avroType // the branches of a union, or the items of an array or map
}

type avroField struct {
	name         string
	aliases      []string
	of           *avroType
	defaultValue int
}

const (
	noDefault = iota
	validDefault
	anyDefault // a value that seldom fits the type
)

var (
	primitives = []string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}
	namespaces = []string{"", "a", "a", "a.b", "c"}
	promotions = map[string][]string{
		"int": {"long", "float", "double"}, "long": {"float", "double"}, "float": {"double"},
		"string": {"bytes"}, "bytes": {"string"},
	}
	logicalTypes = map[string][]string{
		"int":    {"date", "time-millis"},
		"long":   {"time-micros", "timestamp-millis", "timestamp-micros", "local-timestamp-millis", "timestamp-nanos"},
		"string": {"uuid", "unknown"},
		"bytes":  {"decimal", "big-decimal"},
		"fixed":  {"decimal", "duration", "uuid"},
	}
)

func (t *avroType) fullName() string { return strings.TrimPrefix(t.namespace+"."+t.name, ".") }

// A generator makes one pair of schemas.
type generator struct {
	*rand.Rand
	names int
	named []*avroType // for further uses, also within themselves
}

// avroPair returns a random schema and a mutation of it, in a random order.
func avroPair(seed, n uint64) (writer, reader string) {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, n))}
	root := g.record(1 + g.IntN(3))
	if g.oneIn(4) {
		g.named = nil
		root = g.newType(2)
	}
	writer = g.text(root)
	for range 1 + g.IntN(3) {
		g.mutate(&root)
	}
	if reader = g.text(root); g.oneIn(3) {
		return reader, writer
	}
	return writer, reader
}

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func pick[T any](g *generator, from []T) T { return from[g.IntN(len(from))] }

func (g *generator) newName(prefix string) string {
	g.names++
	return fmt.Sprint(prefix, g.names)
}

func (g *generator) newNamed(kind string) *avroType {
	t := &avroType{kind: kind, name: g.newName("T"), namespace: pick(g, namespaces)}
	g.named = append(g.named, t)
	return t
}

func (g *generator) record(depth int) *avroType {
	t := g.newNamed("record")
	for range g.IntN(4) + min(depth, 1) {
		t.fields = append(t.fields, g.newField(depth-1))
	}
	return t
}

func (g *generator) newField(depth int) avroField {
	return avroField{name: g.newName("f"), of: g.newType(depth), defaultValue: g.newDefault()}
}

func (g *generator) newDefault() int {
	return pick(g, []int{noDefault, noDefault, noDefault, validDefault, validDefault, anyDefault})
}

func (g *generator) newType(depth int) *avroType {
	switch n := g.IntN(16); {
	case n < 3:
		t := g.newNamed("enum")
		t.symbols, t.enumDefault = []string{"A", "B", "C", "D"}[:1+g.IntN(4)], g.oneIn(2)
		return t
	case n == 3:
		t := g.newNamed("fixed")
		t.size = pick(g, []int{4, 12, 16})
		return g.annotate(t, 3)
	case n < 6 && len(g.named) > 0:
		// Without the union, a record within itself has no finite value. Avro accepts that too.
		t := pick(g, g.named)
		if t.kind == "record" && !g.oneIn(4) {
			return &avroType{kind: "union", members: []*avroType{{kind: "null"}, t}}
		}
		return t
	case n < 9 || depth <= 0:
		return g.annotate(&avroType{kind: pick(g, primitives)}, 3)
	case n < 11:
		return g.record(depth)
	case n < 13:
		return &avroType{kind: pick(g, []string{"array", "map"}), members: []*avroType{g.newType(depth - 1)}}
	}
	t := &avroType{kind: "union"}
	if g.oneIn(2) {
		t.members = append(t.members, &avroType{kind: "null"})
	}
	for range 1 + g.IntN(3) {
		t.members = append(t.members, g.newType(depth-1))
	}
	return t
}

// annotate gives a type a logical type, one time in n. Some do not fit, and a parser must ignore those.
func (g *generator) annotate(t *avroType, n int) *avroType {
	t.logical = nil
	if names := logicalTypes[t.kind]; names != nil && g.oneIn(n) {
		t.logical = map[string]any{"logicalType": pick(g, names)}
		if t.logical["logicalType"] == "decimal" {
			t.logical["precision"], t.logical["scale"] = 2+g.IntN(9), g.IntN(4)
		}
	}
	return t
}

// uses lists each place that holds a type, at and below place.
func uses(place **avroType, seen map[*avroType]bool) []**avroType {
	found, t := []**avroType{place}, *place
	if !seen[t] {
		seen[t] = true
		for i := range t.fields {
			found = append(found, uses(&t.fields[i].of, seen)...)
		}
		for i := range t.members {
			found = append(found, uses(&t.members[i], seen)...)
		}
	}
	return found
}

func (g *generator) mutate(root **avroType) {
	place := pick(g, uses(root, map[*avroType]bool{}))
	switch t := *place; {
	case g.oneIn(12):
		*place = g.newType(1)
	case g.oneIn(10):
		*place = &avroType{kind: "union", members: []*avroType{g.newType(0), t}}
	case t.name != "" && g.oneIn(3):
		g.rename(t)
	case t.kind == "record":
		g.mutateRecord(t)
	case t.kind == "enum":
		g.mutateEnum(t)
	case t.kind == "union":
		g.mutateUnion(place)
	case t.kind == "array" || t.kind == "map":
		t.kind = pick(g, []string{"array", "map"})
	case t.kind == "fixed" && g.oneIn(2):
		t.size++
	case t.kind == "fixed" || g.oneIn(4):
		g.annotate(t, 1)
	case promotions[t.kind] != nil && !g.oneIn(4):
		t.kind = pick(g, promotions[t.kind])
		g.annotate(t, 4)
	default:
		t.kind, t.logical = pick(g, primitives), nil
	}
}

// rename changes a type's name or namespace. An alias without a dot is in the new namespace.
func (g *generator) rename(t *avroType) {
	t.aliases = pick(g, [][]string{nil, {t.name}, {t.fullName()}, {"Other", t.fullName()}, {"other." + t.name}})
	if !g.oneIn(3) {
		t.name = g.newName("T")
	}
	if g.oneIn(2) {
		t.namespace = pick(g, namespaces)
	}
}

func (g *generator) mutateRecord(t *avroType) {
	if len(t.fields) == 0 || g.oneIn(3) {
		t.fields = append(t.fields, g.newField(1))
		return
	}
	switch i := g.IntN(len(t.fields)); g.IntN(4) {
	case 0:
		t.fields = slices.Delete(t.fields, i, i+1)
	case 1:
		f := &t.fields[i]
		f.name, f.aliases = g.newName("f"), pick(g, [][]string{nil, {f.name}, {"other", f.name}})
	case 2:
		t.fields[i].defaultValue = g.newDefault()
	default:
		slices.Reverse(t.fields)
	}
}

func (g *generator) mutateEnum(t *avroType) {
	switch g.IntN(4) {
	case 0:
		t.symbols = append(t.symbols, g.newName("S"))
	case 1:
		t.symbols = t.symbols[min(1, len(t.symbols)-1):]
	case 2:
		t.symbols[g.IntN(len(t.symbols))] = g.newName("S")
	default:
		t.enumDefault = !t.enumDefault
	}
}

func (g *generator) mutateUnion(place **avroType) {
	t := *place
	if len(t.members) == 0 || g.oneIn(3) {
		t.members = append(t.members, g.newType(1))
		return
	}
	switch i := g.IntN(len(t.members)); g.IntN(3) {
	case 0:
		t.members = slices.Delete(t.members, i, i+1)
	case 1:
		*place = t.members[i]
	default:
		slices.Reverse(t.members)
	}
}

// branches returns a union's branches as Avro allows them: flat, and each kind or name once.
func branches(t *avroType) (flat []*avroType) {
	for _, member := range t.members {
		candidates := []*avroType{member}
		if member.kind == "union" {
			candidates = branches(member)
		}
		for _, c := range candidates {
			if !slices.ContainsFunc(flat, func(b *avroType) bool { return b.kind == c.kind && b.name == c.name }) {
				flat = append(flat, c)
			}
		}
	}
	return flat
}

func (g *generator) text(t *avroType) string {
	text, _ := json.Marshal(g.render(t, "", map[*avroType]bool{}))
	return string(text)
}

// render returns a type's JSON within a namespace. It spells names in each way that Avro allows.
func (g *generator) render(t *avroType, within string, defined map[*avroType]bool) any {
	if defined[t] {
		switch {
		case t.namespace == within && g.oneIn(2):
			return t.name
		case t.namespace == "" && within != "":
			return "string" // the specification has no way to name the type here
		}
		return t.fullName()
	}
	out := map[string]any{"type": t.kind}
	maps.Copy(out, t.logical)
	if t.name != "" {
		defined[t] = true
		switch out["name"] = t.name; {
		case t.namespace != "" && g.oneIn(3):
			out["name"] = t.fullName()
		case t.namespace != within || g.oneIn(2):
			out["namespace"] = t.namespace
		}
		if t.aliases != nil {
			out["aliases"] = t.aliases
		}
	}
	switch t.kind {
	case "record":
		out["fields"] = g.renderFields(t, defined)
	case "enum":
		if out["symbols"] = t.symbols; t.enumDefault {
			out["default"] = t.symbols[0]
		}
	case "fixed":
		out["size"] = t.size
	case "array":
		out["items"] = g.render(t.members[0], within, defined)
	case "map":
		out["values"] = g.render(t.members[0], within, defined)
	case "union":
		union := []any{}
		for _, branch := range branches(t) {
			if !defined[branch] || branch.namespace != "" || within == "" {
				union = append(union, g.render(branch, within, defined))
			}
		}
		return union
	default:
		if t.logical == nil && !g.oneIn(8) {
			return t.kind
		}
	}
	return out
}

func (g *generator) renderFields(t *avroType, defined map[*avroType]bool) []any {
	fields := []any{}
	for _, f := range t.fields {
		field := map[string]any{"name": f.name, "type": g.render(f.of, t.namespace, defined)}
		if f.aliases != nil {
			field["aliases"] = f.aliases
		}
		switch f.defaultValue {
		case validDefault:
			field["default"] = example(f.of, 4)
		case anyDefault:
			// The string is a number, because Java's parser converts it for a float or double.
			field["default"] = pick(g, []any{nil, true, 1.5, "7", []int{1}, map[string]int{"x": 1}})
		}
		fields = append(fields, field)
	}
	return fields
}

// example returns a value of a type. It gives up at a depth, because a record may contain itself.
func example(t *avroType, depth int) any {
	switch t.kind {
	case "boolean":
		return true
	case "int", "long", "float", "double":
		return 1
	case "bytes", "string", "fixed":
		return strings.Repeat("x", t.size)
	case "enum":
		return t.symbols[0]
	case "array":
		return []any{}
	case "map", "record":
		value := map[string]any{}
		for _, f := range t.fields {
			if depth > 0 {
				value[f.name] = example(f.of, depth-1)
			}
		}
		return value
	case "union":
		if len(t.members) > 0 {
			return example(t.members[0], depth)
		}
	}
	return nil
}
