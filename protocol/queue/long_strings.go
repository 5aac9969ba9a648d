package queue

import (
	"fmt"
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
)

// tooLongError means that a string does not fit into a request. It wraps INVALID_REQUEST, so it is
// not Temporary.
type tooLongError struct{ text string }

func (e tooLongError) Error() string {
	return fmt.Sprintf("%.40q… has %d bytes, and Kafka's protocol takes names and configs of at most %d", e.text, len(e.text), protocol.MaxString)
}

func (tooLongError) Unwrap() error { return kerr.InvalidRequest }

// checkStrings refuses a request with a string beyond protocol.MaxString. A broker would close the
// connection without an answer, and the client would retry.
func checkStrings(req kmsg.Request) error {
	switch kmsg.Key(req.Key()) {
	case kmsg.Produce, kmsg.Fetch, kmsg.ShareFetch, kmsg.ShareAcknowledge:
		return nil // they are frequent, and their names were in earlier requests
	default:
		return checkValue(reflect.ValueOf(req))
	}
}

func checkValue(v reflect.Value) (err error) {
	switch v.Kind() {
	case reflect.String:
		if v.Len() > protocol.MaxString {
			return tooLongError{v.String()}
		}
	case reflect.Pointer:
		return checkValue(v.Elem())
	case reflect.Struct:
		for i := 0; i < v.NumField() && err == nil; i++ {
			err = checkValue(v.Field(i))
		}
	case reflect.Slice:
		for i := 0; i < v.Len() && err == nil; i++ {
			err = checkValue(v.Index(i))
		}
	default:
	}
	return err
}
