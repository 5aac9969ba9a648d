package amqpscript

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A numberType is a type of table values with a fixed width in bytes.
type numberType struct {
	name   string
	letter byte
	width  int
}

var numberTypes = []numberType{
	{"i8", 'b', 1},
	{"u8", 'B', 1},
	{"i16", 's', 2},
	{"u16", 'u', 2},
	{"i32", 'I', 4},
	{"u32", 'i', 4},
	{"i64", 'l', 8},
	{"f32", 'f', 4},
	{"f64", 'd', 8},
	{"time", 'T', 8},
	{"decimal", 'D', 5},
}

var (
	bareWord   = regexp.MustCompile(`^[\w.@/#*+=-]+$`)
	notAString = regexp.MustCompile(`^(-?\d+|true|false|void)$`)
	typedValue = regexp.MustCompile(`^(\w+)\((.*)\)$`)
)

// split cuts text at each separator outside of quotes and brackets.
func split(text string, separator byte) (parts []string) {
	start, depth, quoted := 0, 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		case c == separator && depth == 0:
			parts, start = append(parts, text[start:i]), i+1
		}
	}
	if start < len(text) {
		parts = append(parts, text[start:])
	}
	return parts
}

// items returns the entries of a table or an array.
func items(text string) []string {
	if len(text) < 2 {
		return nil
	}
	return split(text[1:len(text)-1], ',')
}

func quote(s []byte) string {
	if bareWord.Match(s) && !notAString.Match(s) {
		return string(s)
	}
	return strconv.Quote(string(s))
}

// An encoder turns the text of values into bytes. It keeps its first error.
type encoder struct {
	out []byte
	err error
}

func (e *encoder) check(err error) { e.err = cmp.Or(e.err, err) }

func (e *encoder) uint(width int, n uint64) {
	e.out = append(e.out, binary.BigEndian.AppendUint64(nil, n)[8-width:]...)
}

func (e *encoder) hex(text string) {
	b, err := hex.DecodeString(text)
	e.check(err)
	e.out = append(e.out, b...)
}

// sized puts the length of write's output before that output.
func (e *encoder) sized(write func()) {
	e.uint(4, 0)
	start := len(e.out)
	write()
	binary.BigEndian.PutUint32(e.out[start-4:], uint32(len(e.out)-start))
}

func (e *encoder) unquote(text string) string {
	if !strings.HasPrefix(text, `"`) {
		return text
	}
	s, err := strconv.Unquote(text)
	e.check(err)
	return s
}

func (e *encoder) integer(text string) uint64 {
	n, err := strconv.ParseInt(cmp.Or(text, "0"), 10, 64)
	e.check(err)
	return uint64(n)
}

func (e *encoder) field(kind, text string) {
	switch kind {
	case "s":
		s := e.unquote(text)
		if len(s) > math.MaxUint8 {
			e.check(fmt.Errorf("a short string has %d bytes", len(s)))
		}
		e.out = append(append(e.out, byte(len(s))), s...)
	case "S":
		e.sized(func() { e.out = append(e.out, e.unquote(text)...) })
	case "F":
		e.sized(func() {
			for _, entry := range items(text) {
				pair := split(entry, ':')
				if len(pair) != 2 {
					e.check(fmt.Errorf("table entry %q: want KEY:VALUE", entry))
					return
				}
				e.field("s", pair[0])
				e.value(pair[1])
			}
		})
	default:
		e.uint(int(kind[0]-'0'), e.integer(text))
	}
}

func (e *encoder) value(text string) {
	switch typed := typedValue.FindStringSubmatch(text); {
	case text == "true":
		e.out = append(e.out, 't', 1)
	case text == "false":
		e.out = append(e.out, 't', 0)
	case text == "void":
		e.uint(1, 'V')
	case notAString.MatchString(text):
		e.number("i32", text)
	case strings.HasPrefix(text, "{"):
		e.uint(1, 'F')
		e.field("F", text)
	case strings.HasPrefix(text, "["):
		e.uint(1, 'A')
		e.sized(func() {
			for _, item := range items(text) {
				e.value(item)
			}
		})
	case typed == nil:
		e.uint(1, 'S')
		e.field("S", text)
	case typed[1] == "bytes":
		e.uint(1, 'x')
		e.sized(func() { e.hex(typed[2]) })
	default:
		e.number(typed[1], typed[2])
	}
}

func (e *encoder) number(name, text string) {
	i := slices.IndexFunc(numberTypes, func(t numberType) bool { return t.name == name })
	if i < 0 {
		e.check(fmt.Errorf("unknown type %q", name))
		return
	}
	e.out = append(e.out, numberTypes[i].letter)
	switch f, err := strconv.ParseFloat(text, 64); name {
	case "decimal":
		e.hex(text)
	case "f32":
		e.check(err)
		e.uint(4, uint64(math.Float32bits(float32(f))))
	case "f64":
		e.check(err)
		e.uint(8, math.Float64bits(f))
	default:
		e.uint(numberTypes[i].width, e.integer(text))
	}
}

// A decoder turns bytes into the text of values.
type decoder struct {
	in        []byte
	malformed bool
}

// complete says whether all bytes were read and made sense.
func (d *decoder) complete() bool { return !d.malformed && len(d.in) == 0 }

func (d *decoder) take(n uint64) (b []byte) {
	if n > uint64(len(d.in)) {
		n, d.malformed = uint64(len(d.in)), true
	}
	b, d.in = d.in[:n], d.in[n:]
	return b
}

func (d *decoder) uint(width int) (n uint64) {
	for _, b := range d.take(uint64(width)) {
		n = n<<8 | uint64(b)
	}
	return n
}

func (d *decoder) list(item func(*decoder) string) (all []string) {
	inner := decoder{in: d.take(d.uint(4))}
	for len(inner.in) > 0 {
		all = append(all, item(&inner))
	}
	d.malformed = d.malformed || inner.malformed
	return all
}

func (d *decoder) field(kind string) string {
	switch kind {
	case "s":
		return quote(d.take(d.uint(1)))
	case "S":
		return quote(d.take(d.uint(4)))
	case "F":
		entries := d.list(func(d *decoder) string { return d.field("s") + ":" + d.value() })
		slices.Sort(entries)
		return "{" + strings.Join(entries, ",") + "}"
	}
	return fmt.Sprint(d.uint(int(kind[0] - '0')))
}

func (d *decoder) value() string {
	switch letter := byte(d.uint(1)); letter {
	case 't':
		return fmt.Sprint(d.uint(1) != 0)
	case 'V':
		return "void"
	case 'S', 'F':
		return d.field(string(letter))
	case 'A':
		return "[" + strings.Join(d.list((*decoder).value), ",") + "]"
	case 'x':
		return fmt.Sprintf("bytes(%x)", d.take(d.uint(4)))
	default:
		return d.number(letter)
	}
}

func (d *decoder) number(letter byte) string {
	i := slices.IndexFunc(numberTypes, func(t numberType) bool { return t.letter == letter })
	if i < 0 {
		d.malformed = true
		return ""
	}
	t := numberTypes[i]
	switch n := d.uint(t.width); {
	case t.name == "i32":
		return fmt.Sprint(int32(n))
	case t.name == "f32":
		return fmt.Sprintf("f32(%v)", math.Float32frombits(uint32(n)))
	case t.name == "f64":
		return fmt.Sprintf("f64(%v)", math.Float64frombits(n))
	case t.name == "decimal":
		return fmt.Sprintf("decimal(%010x)", n)
	case t.name == "time" && time.Since(time.Unix(int64(n), 0)).Abs() < time.Hour:
		return "time(now)"
	case t.name[0] == 'i':
		unused := 64 - 8*t.width
		return fmt.Sprintf("%s(%d)", t.name, int64(n)<<unused>>unused)
	default:
		return fmt.Sprintf("%s(%d)", t.name, n)
	}
}
