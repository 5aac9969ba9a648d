package operator

import (
	"fmt"
	"time"

	"balsa/internal/human"
	"balsa/protocol"
	"balsa/protocol/rules/keylimit"
)

// Advice is a problem and its remedy, in words for people.
type Advice struct{ Problem, Remedy string }

// WhyMisplaced explains the messages that producers have sent to the wrong partitions. m may be nil.
func WhyMisplaced(m *protocol.Misplaced, now time.Time) (all []Advice) {
	if m == nil {
		return nil
	}
	findings := (*keylimit.Misplaced)(m).Findings()
	for _, f := range findings {
		last := ""
		if len(findings) == 1 { // otherwise the last message may be of another kind
			last = ", the last " + human.Roughly(max(now.Sub(m.Last), time.Second)) + " ago"
			if m.Client != "" {
				last += fmt.Sprintf(" from client %.60q", m.Client)
			}
		}
		problem := fmt.Sprintf("%s came %s%s: %s", human.Plural(f.Messages, "message"), f.What, last, f.Risk)
		all = append(all, Advice{problem, f.Remedy})
	}
	return all
}
