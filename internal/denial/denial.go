// Package denial tells Kafka clients whether the ACLs are the cause of an error.
package denial

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Is says whether the ACLs refuse a topic or a group to the client.
func Is(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed)
}
