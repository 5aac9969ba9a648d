// Package response encodes Kafka's responses within the protocol's limit for strings.
package response

import (
	"fmt"
	"math"
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Append appends the body of a response. An error message that quotes a long name can exceed the
// limit for strings, and is then shortened in resp. Any other string beyond the limit is an error,
// and dst is returned unchanged: a part of a name or a config would pass for the whole.
func Append(dst []byte, resp kmsg.Response) ([]byte, error) {
	if out := resp.AppendTo(dst); out != nil {
		return out, nil
	}
	shortenMessages(reflect.ValueOf(resp))
	if out := resp.AppendTo(dst); out != nil {
		return out, nil
	}
	return dst, fmt.Errorf("the response to %s has a string of more than %d bytes",
		kmsg.NameForKey(resp.Key()), math.MaxInt16)
}

// shortenMessages shortens the error messages in a response, or in a part of it.
func shortenMessages(v reflect.Value) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Struct {
			for i := range v.Len() {
				shortenMessages(v.Index(i))
			}
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			switch {
			case field.Name == "StatusDetail": // of a member of a streams group
				value.SetString(shorten(value.String()))
			case !strings.HasSuffix(field.Name, "ErrorMessage"):
				shortenMessages(value)
			case !value.IsNil():
				value.Set(reflect.ValueOf(new(shorten(value.Elem().String()))))
			}
		}
	}
}

// shorten leaves out the middle of a message that is too long. The cause and the remedy stand at its ends.
func shorten(message string) string {
	const kept = 500 // bytes at each end
	if len(message) <= math.MaxInt16 {
		return message
	}
	return strings.ToValidUTF8(message[:kept]+"…"+message[len(message)-kept:], "")
}
