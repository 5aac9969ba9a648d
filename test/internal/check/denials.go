package check

import "balsa/test/internal/history"

// Denials checks that no node denies a topic, a queue or a group whose creation was acknowledged
// before the question. Such things are never deleted.
func Denials(events []*history.Event, r *Report) {
	created := groupBy(of(events, history.Create), byID)
	for _, denial := range of(events, history.Deny) {
		for _, c := range created[denial.ID] {
			if c.Outcome == history.OK && c.End < denial.Begin {
				r.Add(Denied, denial, "%s denies %s in %s, %v after its creation",
					denial.Key, denial.ID, denial.Label, denial.Begin-c.End)
			}
		}
	}
}
