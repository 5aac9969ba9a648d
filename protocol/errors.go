package protocol

import (
	"context"
	"errors"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/diskerr"
)

// ErrorCode returns Kafka's error code for err:
//
//   - 0 for nil
//   - the code of the *kerr.Error that err wraps
//   - REQUEST_TIMED_OUT if a context ended
//   - KAFKA_STORAGE_ERROR if the disk is full or fails
//   - UNKNOWN_SERVER_ERROR for all other errors
//
// Callers translate the errors of packages in higher layers first.
func ErrorCode(err error) int16 {
	var known *kerr.Error
	switch {
	case err == nil:
		return 0
	case errors.As(err, &known):
		return known.Code
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return kerr.RequestTimedOut.Code
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT), errors.Is(err, syscall.EROFS),
		diskerr.IsUnreadable(err):
		return kerr.KafkaStorageError.Code
	default:
		return kerr.UnknownServerError.Code
	}
}
