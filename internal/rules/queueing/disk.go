package queueing

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// FullDiskRemedy ends the error with which a broker refuses a batch because a disk is full.
const FullDiskRemedy = "delete topics, shorten their retention, or add space"

// IsDiskFull says whether a full disk has caused an error. That attempt has stored nothing. After
// other storage errors nobody knows.
func IsDiskFull(err error) bool {
	return errors.Is(err, kerr.KafkaStorageError) && strings.Contains(err.Error(), FullDiskRemedy)
}
