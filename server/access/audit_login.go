package access

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

// LoginFailed notes that a client could not authenticate as a user. A client that repeats it gets one
// line for each refusalWindow. Use an Audit of its own for this: clients that are not authenticated
// could fill the lines of others. A nil Audit notes nothing.
func (a *Audit) LoginFailed(c Caller, mechanism, user, reason string) {
	if a == nil {
		return
	}
	times, ok := a.admit(repeated{origin{acl.User(short(user)), c.Host}, int16(kmsg.SASLAuthenticate), Refusal{Name: reason}})
	if !ok {
		return
	}
	attributes := []any{
		"user", short(user), "host", strings.TrimPrefix(c.Host, "/"), "listener", c.Listener, "mechanism", short(mechanism), "reason", reason,
	}
	if c.ClientID != "" { // a front end
		attributes = append(attributes, "client", short(c.ClientID))
	}
	if times > 0 {
		attributes = append(attributes, "repeated", times)
	}
	a.logger.Info("authentication failed", attributes...)
}
