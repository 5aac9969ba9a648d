package operator

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

// WhyHeld returns sentences that say why messages wait although they are due. Keys are quoted and
// escaped. h may be nil.
func WhyHeld(h *queue.Held) (lines []string) {
	if h == nil {
		return nil
	}
	named := map[string]int64{} // messages by reason
	for _, k := range h.Keys {
		key := "without a key"
		if k.Key != nil {
			key = fmt.Sprintf("key %.60q", *k.Key)
		}
		lines = append(lines, fmt.Sprintf("%s: %s: %s", key, waits(k.Waiting), k.Why))
		named[k.Reason] += k.Waiting
	}
	for _, rest := range []struct {
		n   int64
		why string
	}{
		{h.ByInFlight - named["in_flight"], "at the limit in flight"},
		{h.ByRate - named["rate"], "at the limit of the rate"},
		{h.ByOrder - named["order"], "behind an earlier message of the key"},
	} {
		switch {
		case rest.n > 0 && len(h.Keys) > 0:
			lines = append(lines, "other keys: "+waits(rest.n)+" "+rest.why)
		case rest.n > 0:
			lines = append(lines, "some keys: "+waits(rest.n)+" "+rest.why)
		}
	}
	if h.IndexFull {
		lines = append(lines, "the index of waiting messages is full: later messages wait until earlier ones are done; more partitions hold more")
	}
	return lines
}

// WhyReserved explains queue.Stats.Reserved.
const WhyReserved = "an exclusive or single active AMQP consumer gets all messages; other workers wait until it leaves"

// WhyFull says what a full queue with an overflow mode does.
func WhyFull(overflow string) string {
	if overflow == queueing.DropHead {
		return "the queue is full, and gives up its oldest messages for new ones"
	}
	return "the queue is full, and refuses new messages"
}

// FullRemedy is the advice for a full queue.
const FullRemedy = "add workers, or raise --max-messages or --max-bytes with `balsa queue alter`"

func waits(n int64) string {
	if n == 1 {
		return "1 message waits"
	}
	return humanize.Comma(n) + " messages wait"
}

// QueueFor names a queue, and some of its groups unless they are just the one with the queue's name.
func QueueFor(name string, groups ...string) string {
	if len(groups) == 1 && groups[0] == name {
		return "queue " + name
	}
	return "queue " + name + " for " + strings.Join(groups, ", ")
}
