package doctor

import (
	"strings"

	"balsa/internal/human"
	"balsa/protocol"
)

// judgeRouting is silent if there is nothing to say. It only warns of a dead end, because a
// program may still declare the rest of the route. Every broker reports all of its problems.
func (e *examination) judgeRouting() (found []finding) {
	var worst protocol.RoutingHealth
	var ignored, harmless []string
	for _, c := range e.checkups() {
		if c.health == nil || c.health.Routing == nil {
			continue
		}
		h := c.health.Routing
		if len(h.Ignored)+len(h.Harmless) > len(ignored)+len(harmless) {
			ignored, harmless = h.Ignored, h.Harmless
		}
		if h.Blocked > 0 {
			found = append(found, faultf("free disk space on the nodes of their queues; see `balsa cluster status`",
				"node %d has blocked %s, because a disk is full",
				c.health.Node, human.Plural(int64(h.Blocked), "AMQP connection")))
		}
		if problems(h) > problems(&worst) {
			worst = *h
		}
	}
	for _, text := range worst.Dormant {
		found = append(found, faultf("give the right back, take the route over with `balsa user adopt`, or delete it",
			"%s", text))
	}
	for _, text := range worst.DeadEnds {
		found = append(found, warningf("to keep them, complete the route: `balsa exchange create` and `bind`",
			"%s", text))
	}
	for _, text := range worst.Overlaps {
		found = append(found, warningf("if they belong to different teams, move one to a new virtual host; "+
			"see docs/amqp.md", "%s", text))
	}
	if worst.More > 0 {
		found = append(found, warningf("mend those above, and run `balsa doctor` again",
			"further problems: %d", worst.More))
	}
	for _, text := range ignored {
		found = append(found, warningf("make sure that your programs work without it; see docs/amqp.md",
			"%s has an effect in RabbitMQ, and none here", text))
	}
	if len(harmless) > 0 {
		found = append(found, finding{Status: isFine, Text: "ignored without harm: " + strings.Join(harmless, ", ")})
	}
	if len(found) == 0 {
		return nil
	}
	return conclude("amqp", "", found)
}

func problems(h *protocol.RoutingHealth) int {
	return len(h.Dormant) + len(h.DeadEnds) + len(h.Overlaps)
}
