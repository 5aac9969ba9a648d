package kafkaerr

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// IsDenied says whether the ACLs refuse a topic or a group to the client.
func IsDenied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed)
}
