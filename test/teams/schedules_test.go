//go:build e2e

package teams

import (
	"net/url"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/queue"
	"balsa/protocol/tagged"
)

// schedule gives a queue of team B a schedule, and redefines and runs all that the queue has. No
// tick falls into the test, so checkSchedules asks the broker whether they would send.
func (p *pair) schedule() {
	const rarely = "0 0 29 2 *"
	a, name, target := p.teamA, p.unique(), p.theirQueue()
	if pick(p, true, false) {
		_ = a.queues.SetSchedule(p.ctx, queue.Schedule{Name: name, Queue: target, Cron: rarely, Value: p.value()})
	} else {
		a.console("/new/schedule", url.Values{"name": {name}, "queue": {target}, "cron": {rarely}, "value": {p.value()}})
	}
	p.configure(target, "share.schedule."+p.unique()+`={"cron": "`+rarely+`", "value": "`+p.value()+`"}`)
	found, _ := a.queues.Schedules(p.ctx, target)
	for _, s := range found {
		s.Value = p.value()
		_ = a.queues.SetSchedule(p.ctx, s)
		_, _ = a.queues.RunSchedule(p.ctx, s.Queue, s.Name)
	}
}

// checkSchedules checks the schedules that team A has given to B's queues. Only the right to write
// explains them, and they send only as long as it lasts. The administrator pauses and resumes
// them, which must not lend them any rights.
func (p *pair) checkSchedules() {
	var all []queue.Schedule
	for _, name := range []string{pay, brief, idle} {
		found, err := p.queues.Schedules(p.ctx, p.b+name)
		must(p.t, err)
		all = append(all, found...)
	}
	if want := p.had.has(write) && p.allGroups; len(all) > 0 != want {
		p.errorf("team B's queues have the schedules %v", all)
	}
	for _, s := range all {
		p.checkForeign(s.Queue, []byte(s.Value))
		must(p.t, p.queues.PauseSchedule(p.ctx, s.Queue, s.Name))
		must(p.t, p.queues.ResumeSchedule(p.ctx, s.Queue, s.Name))
		req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
		req.UnknownTags.Set(tagged.WantOwnerProblems, nil)
		resp, err := req.RequestWith(p.ctx, p.client.SeedBrokers()[0])
		must(p.t, err)
		blocked := slices.ContainsFunc(protocol.ScheduleProblemsTag(&resp.UnknownTags), func(problem protocol.ScheduleProblem) bool {
			return problem.Queue == s.Queue && problem.Name == s.Name && problem.Reason != ""
		})
		if blocked == p.rights.has(write) {
			p.errorf("schedule %s of %s is blocked: %v", s.Name, s.Queue, blocked)
		}
	}
}
