package doctor

import (
	"maps"
	"slices"
	"time"

	"balsa/protocol"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/keylimit"
)

// maxQueueFindings is how many queues get a line of their own for one kind of finding.
const maxQueueFindings = 20

// judgeQueues only warns, and is silent if there is nothing to say. A pause is made on
// purpose, and producers that all hash alike do no harm.
func (e *examination) judgeQueues() []finding {
	var found []finding
	paused := 0
	for _, q := range e.queues {
		if len(q.Paused) == 0 {
			continue
		}
		if paused++; paused <= maxQueueFindings {
			found = append(found, warningf("if it should go on, `balsa queue resume "+q.Name+"`",
				"%s is paused", operator.QueueFor(e.names.Label(q.Name), e.labels(q.Paused)...)))
		}
	}
	if paused > maxQueueFindings {
		found = append(found, warningf("`balsa queue list` names them",
			"more queues are paused: %d", paused-maxQueueFindings))
	}
	if found = slices.Concat(found, e.fullFindings(), e.misplacedFindings()); len(found) == 0 {
		return nil
	}
	return conclude("queues", "", found)
}

// labels returns the names that people know for the groups of a queue.
func (e *examination) labels(groups []string) []string {
	labels := make([]string, len(groups))
	for i, group := range groups {
		labels[i] = e.names.Label(group)
	}
	return labels
}

// fullFindings names the queues that are at their limit of length.
func (e *examination) fullFindings() (found []finding) {
	full := map[string]string{}
	for _, c := range e.checkups() {
		if c.health != nil && c.health.Queues != nil {
			maps.Copy(full, c.health.Queues.Full)
		}
	}
	for i, name := range slices.Sorted(maps.Keys(full)) {
		if i == maxQueueFindings {
			return append(found, warningf("`balsa queue stats` names them", "more queues are full: %d", len(full)-i))
		}
		found = append(found, warningf(operator.FullRemedy,
			"%s: %s", e.names.Label(name), operator.WhyFull(full[name])))
	}
	return found
}

// misplacedFindings names the topics whose producers send messages to the wrong partitions.
func (e *examination) misplacedFindings() (found []finding) {
	sums := map[string]keylimit.Misplaced{}
	for _, c := range e.checkups() {
		if c.health == nil || c.health.Queues == nil {
			continue
		}
		for topic, m := range c.health.Queues.Misplaced {
			sum := sums[topic]
			sum.Add(keylimit.Misplaced(m))
			sums[topic] = sum
		}
	}
	topics := slices.Sorted(maps.Keys(sums))
	for _, topic := range topics[:min(len(topics), maxQueueFindings)] {
		for _, a := range operator.WhyMisplaced(new(protocol.Misplaced(sums[topic])), time.Now()) {
			found = append(found, warningf(a.Remedy, "%s: %s", e.names.Label(topic), a.Problem))
		}
	}
	if rest := len(topics) - maxQueueFindings; rest > 0 {
		found = append(found, warningf("`balsa queue stats` names them", "more topics get misplaced messages: %d", rest))
	}
	return found
}
