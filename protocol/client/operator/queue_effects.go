package operator

import (
	"strconv"

	"balsa/internal/human"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

// EffectOnStored says what a changed setting of a queue does to the messages that exist, if that is
// not obvious. harms means that some may never be delivered, or out of order.
func EffectOnStored(d queue.Difference) (effect string, harms bool) {
	switch {
	case !d.Applied, d.Have == d.Want && d.Setting != "ttl":
	case d.Setting == "max-deliveries":
		have, _ := strconv.Atoi(d.Have)
		want, toDefault := strconv.Atoi(d.Want)
		if toDefault != nil {
			return "waiting messages that have reached the default limit are given up now", true
		}
		if want < have {
			return "waiting messages that have had " + d.Want + " or more deliveries are given up now", true
		}
	case d.Setting == "ttl":
		return effectOfTTL(d)
	case (d.Setting == "max-messages" || d.Setting == "max-bytes") && isLower(d.Want, d.Have),
		d.Setting == "overflow" && d.Want == queueing.DropHead:
		return "if the overflow is drop-head, the oldest messages beyond the limit are given up now", true
	case d.Setting == "filter" && d.Want != "{}":
		return "the group skips waiting messages that do not match the filter", true
	case d.Setting == "ordered" && d.Want == "false":
		return "messages of a key can overtake each other, also in a FIFO queue of SQS", true
	case d.Setting == "unique" && d.Want == "false":
		return "unless deduplicate is none, an id now stays taken for the window, even when its job is done", false
	case d.Setting == "visibility":
		return "messages in flight keep their visibility timeout", false
	case d.Setting == "dead-letters" && d.Want == "none":
		return "messages that are given up are deleted; earlier dead letters stay in " + d.Have, true
	case d.Setting == "dead-letters" && d.Have != "none":
		return "earlier dead letters stay in " + d.Have, false
	}
	return "", false
}

// effectOfTTL is EffectOnStored for the time to live. That of a policy is on the messages that came under
// it, and older ones have none.
func effectOfTTL(d queue.Difference) (effect string, harms bool) {
	const kept = "waiting messages keep the time that the policy has given them"
	have, wasUnlimited := human.Duration(d.Have)
	want, unlimited := human.Duration(d.Want)
	expires := "messages that have waited for " + d.Want + " are given up now"
	switch {
	case unlimited == nil && (wasUnlimited != nil || want <= have):
		return expires, true
	case unlimited == nil && d.ByPolicy:
		return expires + "; other " + kept, true
	case d.ByPolicy:
		return kept, false
	}
	return "", false
}

// isLower compares two limits, of which a word means none.
func isLower(limit, than string) bool {
	a, err := strconv.ParseInt(limit, 10, 64)
	b, unlimited := strconv.ParseInt(than, 10, 64)
	return err == nil && (unlimited != nil || a < b)
}

// SourceOf says where the value of a setting comes from, such as "argument" or "policy 'bounded'".
func SourceOf(s queue.Setting) string {
	if s.Policy == "" {
		return s.Source
	}
	return s.Source + " '" + s.Policy + "'"
}
