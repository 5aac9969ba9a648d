package kafkaerr

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Error is a Kafka error with a broker's text in place of the general one. errors.Is still finds
// the code.
type Error struct {
	Err  error
	Text string
}

func (e *Error) Error() string { return e.Text }

func (e *Error) Unwrap() error { return e.Err }

// FromCode returns the error of a response's code with the broker's message, or nil for code 0. The
// error has the Reason that the message shows.
func FromCode(code int16, message *string) error {
	err := explainedCode(code, message)
	if err == nil || message == nil {
		return err
	}
	for _, r := range reasonsOf(code) {
		if r.In(*message) {
			return r.Mark(err)
		}
	}
	return err
}

func explainedCode(code int16, message *string) error {
	if message == nil {
		return kerr.ErrorForCode(code)
	}
	return Explained(kerr.ErrorForCode(code), *message)
}

// Explained adds a broker's message to an error, unless the message says nothing new.
func Explained(err error, message string) error {
	if err == nil || message == "" || strings.Contains(err.Error(), message) {
		return err
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return &Error{err, code.Message + ": " + message}
	}
	return &Error{err, err.Error() + ": " + message}
}
