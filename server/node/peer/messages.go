package peer

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/wire"
)

// message is the constraint for requests and answers: types whose pointers have a layout.
type message[T any] interface {
	*T
	wire.Message
}

// Encode returns the bytes of a request or an answer.
func Encode(m wire.Message) []byte { return wire.Append(nil, m) }

// ErrMalformed means that a message could not be read.
var ErrMalformed = errors.New("malformed message")

// Decode reads a request or an answer. Fields of type []byte may share memory with b.
func Decode(b []byte, m wire.Message) error {
	if err := wire.Decode(b, m); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return nil
}

// Empty is a message without content. What an answer of a later release may contain is ignored.
type Empty struct{}

// Fields implements wire.Message.
func (*Empty) Fields(f *wire.Fields) { f.Rest(new([]byte)) }

// Errors are the outcomes of several operations, in their order. Only the Kafka error codes are
// sent. An error without one arrives as UNKNOWN_SERVER_ERROR.
type Errors []error

// Fields implements wire.Message.
func (e *Errors) Fields(f *wire.Fields) {
	f.Version(1)
	wire.List(f, (*[]error)(e), 1, func(err *error) { Error(f, err) })
}

// Complete returns err, or an error if an answer does not have the n elements that were asked for.
func Complete[T any](answer []T, n int, err error) error {
	if err == nil && len(answer) != n {
		return fmt.Errorf("%w: %d answers to %d questions", ErrMalformed, len(answer), n)
	}
	return err
}

// Error is the Kafka error code of an error, or 0 for nil.
func Error(f *wire.Fields, err *error) {
	code := Code(*err)
	wire.Int(f, &code)
	if f.Reading() {
		*err = kerr.ErrorForCode(code)
	}
}

// Code returns the code of the *kerr.Error in err, 0 for nil, or else UNKNOWN_SERVER_ERROR.
func Code(err error) int16 {
	var known *kerr.Error
	switch {
	case err == nil:
		return 0
	case errors.As(err, &known):
		return known.Code
	}
	return kerr.UnknownServerError.Code
}
