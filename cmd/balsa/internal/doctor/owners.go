package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"balsa/internal/safetext"
	"balsa/protocol"
)

// maxOwnerFindings is how many groups get a line of their own.
const maxOwnerFindings = 20

// judgeOwners names the groups for which the brokers act without an owner, or no longer act. It only
// warns, because a right may have been removed on purpose. Brokers without ACLs know no owners.
func (e *examination) judgeOwners() []finding {
	var problems []protocol.OwnerProblem
	known := false
	for _, c := range e.checkups() {
		problems, known = append(problems, c.ownerProblems...), known || c.knowsOwners
	}
	if !known {
		return nil
	}
	slices.SortFunc(problems, func(a, b protocol.OwnerProblem) int {
		return cmp.Or(strings.Compare(a.Kind, b.Kind), strings.Compare(a.Group, b.Group), strings.Compare(a.Topic, b.Topic))
	})
	problems = slices.Compact(problems) // a group may move to another coordinator between two answers
	var found []finding
	for _, p := range problems[:min(len(problems), maxOwnerFindings)] {
		found = append(found, e.ownerFinding(p))
	}
	if rest := problems[len(found):]; len(rest) > 0 {
		groups := make([]string, len(rest))
		for i, p := range rest {
			groups[i] = e.names.Label(p.Group)
		}
		found = append(found, warningf("mend those above, and run `balsa doctor` again",
			"more groups have no owner, or one who lacks a right: %s", strings.Join(slices.Compact(groups), ", ")))
	}
	found = append(found, e.scheduleFindings()...)
	return conclude("owners", "all groups of queues have an owner with the rights that they need", found)
}

func (e *examination) ownerFinding(p protocol.OwnerProblem) finding {
	adopt := "`balsa queue adopt "
	if p.Group != p.Topic {
		adopt += safetext.Flag("--group", p.Group) + " "
	}
	if adopt += safetext.Arguments(p.Topic) + "` makes you its owner"; !p.Shared {
		adopt = "start a consumer of the group: its next commit makes its user the owner"
	}
	topic, group, letters := e.names.Label(p.Topic), e.names.Label(p.Group), ""
	if p.DeadLetters != "" {
		letters = fmt.Sprintf(", with its dead letters in %s,", p.DeadLetters)
	}
	switch p.Kind {
	case protocol.OwnerEnded:
		return warningf("if the group should go on, give the right back, or "+adopt,
			"%s keeps no messages for group %s: %s", topic, group, p.Reason)
	case protocol.OwnerBlocked:
		return warningf("name another dead-letter topic; if they belong in this one, give the right back, or "+adopt,
			"the dead letters of group %s wait in %s, and are not written to %s: %s",
			group, topic, cmp.Or(p.DeadLetters, "its dead-letter exchange"), p.Reason)
	}
	return warningf("if the group is as it should be, "+adopt,
		"group %s of %s%s has no owner, so no rights are checked for it", group, topic, letters)
}

// scheduleFindings names the schedules that send without a check of rights, or do not send. Every
// broker reports all of them.
func (e *examination) scheduleFindings() (found []finding) {
	var problems []protocol.ScheduleProblem
	for _, c := range e.checkups() {
		if len(c.scheduleProblems) > len(problems) {
			problems = c.scheduleProblems
		}
	}
	for _, p := range problems[:min(len(problems), maxOwnerFindings)] {
		adopt := "`balsa schedule adopt " + safetext.Flag("--queue", p.Queue) + " " + safetext.Arguments(p.Name) + "` makes you its owner"
		queue := e.names.Label(p.Queue)
		switch {
		case p.Former != "":
			found = append(found, warningf("delete the schedule, or if it should go on, "+adopt,
				"schedule %s of queue %s still sends for %s, who was deleted or is no longer a super user",
				p.Name, queue, p.Former))
		case p.Reason == "":
			found = append(found, warningf("if the schedule is as it should be, "+adopt,
				"schedule %s of queue %s has no owner, so no rights are checked for it", p.Name, queue))
		default:
			found = append(found, warningf("if the schedule should go on, give the right back, or "+adopt,
				"schedule %s of queue %s sends nothing: %s", p.Name, queue, p.Reason))
		}
	}
	if rest := len(problems) - len(found); rest > 0 {
		found = append(found, warningf("mend those above, and run `balsa doctor` again",
			"more schedules have no owner, or one who lacks a right: %d", rest))
	}
	return found
}
