package doctor

import (
	"balsa/internal/operator"
)

// maxQueueFindings is how many queues get a line of their own for one kind of finding.
const maxQueueFindings = 20

// judgeQueues only warns, and is silent if there is nothing to say: a pause is made on purpose.
func (e *examination) judgeQueues() []finding {
	var found []finding
	paused := 0
	for _, q := range e.queues {
		if len(q.Paused) == 0 {
			continue
		}
		if paused++; paused <= maxQueueFindings {
			found = append(found, warningf("if it should go on, `balsa queue resume "+q.Name+"`",
				"%s is paused", operator.QueueFor(q.Name, q.Paused...)))
		}
	}
	if paused > maxQueueFindings {
		found = append(found, warningf("`balsa queue list` names them", "more queues are paused: %d", paused-maxQueueFindings))
	}
	if len(found) == 0 {
		return nil
	}
	return conclude("queues", "", found)
}
