package doctor

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol"
)

// Every broker reports all schedules, and each gets one line.
func TestSchedulesWithoutRights(t *testing.T) {
	told := &visit{client: new(kgo.Client), checkup: checkup{knowsOwners: true, scheduleProblems: []protocol.ScheduleProblem{
		{Queue: "jobs", Name: "nightly", Reason: "User:ann was deleted"},
		{Queue: "jobs", Name: "early"},
		{Queue: "jobs", Name: "late", Former: "User:ops"},
	}}}
	found := (&examination{nodes: []examinedNode{{id: 1, visit: told}, {id: 2, visit: told}}}).judgeOwners()
	if len(found) != 3 || !strings.Contains(found[2].Text, "still sends for User:ops") ||
		found[0].Text != "schedule nightly of queue jobs sends nothing: User:ann was deleted" ||
		!strings.Contains(found[0].Remedy, "`balsa schedule adopt --queue jobs nightly`") || !strings.Contains(found[1].Text, "has no owner") {
		t.Errorf("%+v", found)
	}
}
