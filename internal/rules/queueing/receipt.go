package queueing

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// SpentReason is part of the error for a receipt whose message was released with it.
const SpentReason = "was released with this receipt"

// IsSpent says whether a broker has refused a receipt for SpentReason.
func IsSpent(err error) bool {
	return errors.Is(err, kerr.InvalidRecordState) && strings.Contains(err.Error(), SpentReason)
}
