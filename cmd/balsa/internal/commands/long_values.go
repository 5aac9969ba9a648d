package commands

import (
	"reflect"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol"
)

// refuseLongValues refuses a flag or an argument that does not fit into a string of a request. A
// broker would close the connection without an answer. Fields with the tag `unbounded` are exempt:
// they are parts of records, stay on this machine, or have a limit of their own.
func refuseLongValues(command *kong.Context) error {
	for _, element := range command.Path {
		value := element.Positional
		if element.Flag != nil {
			value = element.Flag.Value
		}
		if value == nil || value.Tag.Has("unbounded") {
			continue
		}
		name := "<" + value.Name + ">"
		if element.Flag != nil {
			name = "--" + value.Name
		}
		if n := longestString(value.Target); n > protocol.MaxString {
			return cli.Usagef("", "%s has %d bytes, and Kafka's protocol takes names and configs of at most %d",
				name, n, protocol.MaxString)
		}
	}
	return nil
}

// longestString returns the length of the longest string in the value of a flag.
func longestString(v reflect.Value) (n int) {
	switch v.Kind() {
	case reflect.String:
		return v.Len()
	case reflect.Pointer:
		return longestString(v.Elem())
	case reflect.Struct:
		for _, field := range v.Fields() {
			n = max(n, longestString(field))
		}
	case reflect.Slice, reflect.Map:
		for key, element := range v.Seq2() {
			n = max(n, longestString(key), longestString(element))
		}
	default:
	}
	return n
}
