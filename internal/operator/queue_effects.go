package operator

import (
	"strconv"

	"balsa/internal/human"
	"balsa/protocol/queue"
)

// EffectOnStored says what a changed setting of a queue does to the messages that exist, if that is
// not obvious. loses means that some of them may never be delivered.
func EffectOnStored(d queue.Difference) (effect string, loses bool) {
	switch {
	case !d.Applied:
	case d.Setting == "max-deliveries":
		have, _ := strconv.Atoi(d.Have)
		if want, _ := strconv.Atoi(d.Want); want < have { // the default may be lower, too
			return "waiting messages that have had " + d.Want + " or more deliveries are given up now", true
		}
	case d.Setting == "ttl":
		have, unlimited := human.Duration(d.Have)
		if want, err := human.Duration(d.Want); err == nil && (unlimited != nil || want < have) {
			return "messages that have waited for " + d.Want + " are given up now", true
		}
	case d.Setting == "filter" && d.Want != "{}":
		return "the group skips waiting messages that do not match the filter", true
	case d.Setting == "visibility":
		return "messages in flight keep their visibility timeout", false
	case d.Setting == "dead-letters" && d.Want == "none":
		return "messages that are given up are deleted; earlier dead letters stay in " + d.Have, true
	case d.Setting == "dead-letters" && d.Have != "none":
		return "earlier dead letters stay in " + d.Have, false
	}
	return "", false
}
