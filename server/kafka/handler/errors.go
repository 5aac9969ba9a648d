package handler

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/batch"
	"balsa/protocol"
	"balsa/server/partition"
)

// errorCode returns Kafka's code for an error of any package that the handlers use.
func errorCode(err error) int16 {
	var known *kerr.Error
	switch {
	case err == nil:
		return 0
	case errors.As(err, &known):
		return known.Code
	}
	if known = partition.KafkaError(err); known == nil {
		known = batchError(err)
	}
	if known != nil {
		return known.Code
	}
	return protocol.ErrorCode(err)
}

// batchError returns Kafka's error for an invalid batch in a Produce request; nil for other errors.
func batchError(err error) *kerr.Error {
	switch {
	case errors.Is(err, batch.ErrTooLarge):
		return kerr.MessageTooLarge
	case errors.Is(err, batch.ErrInvalidTimestamp):
		return kerr.InvalidTimestamp
	case errors.Is(err, batch.ErrUnsupportedFormat):
		return kerr.UnsupportedForMessageFormat
	case errors.Is(err, batch.ErrUnsupportedCodec):
		return kerr.UnsupportedCompressionType
	case errors.Is(err, batch.ErrInvalidRecord):
		return kerr.InvalidRecord
	case errors.Is(err, batch.ErrCorrupt):
		return kerr.CorruptMessage
	}
	return nil
}

// kafkaError is one of Kafka's errors with a message of its own.
type kafkaError struct {
	code    *kerr.Error
	message string
}

func kafkaErrorf(code *kerr.Error, format string, args ...any) error {
	return &kafkaError{code, fmt.Sprintf(format, args...)}
}

func (e *kafkaError) Error() string { return e.message }
func (e *kafkaError) Unwrap() error { return e.code }

// errorMessage returns the message for the client; nil if err is a *kerr.Error, whose code already
// says everything.
func errorMessage(err error) *string {
	if err == nil {
		return nil
	}
	if _, bare := err.(*kerr.Error); bare { //nolint:errorlint // only if it is not wrapped
		return nil
	}
	s := err.Error()
	return &s
}
