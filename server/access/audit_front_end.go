package access

import "strings"

// Refused notes that a front end has refused something that is no Kafka request, such as a page or
// an action of SQS. A client that repeats it gets one line for each refusalWindow. A nil Audit
// notes nothing.
func (a *Audit) Refused(c Caller, action, reason string) {
	if a == nil {
		return
	}
	action = short(action)
	times, ok := a.admit(repeated{origin{c.Principal, c.Host}, noAPI, Refusal{Name: action + "\x00" + reason}})
	if !ok {
		return
	}
	attributes := []any{
		"principal", c.Principal.String(), "host", strings.TrimPrefix(c.Host, "/"), "listener", c.Listener, "client", short(c.ClientID),
		"api", action, "refused", reason,
	}
	if times > 0 {
		attributes = append(attributes, "repeated", times)
	}
	a.logger.Info("audit", attributes...)
}

// noAPI is the API key of refusals that concern no Kafka request.
const noAPI = -1
