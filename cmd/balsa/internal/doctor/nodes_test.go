package doctor

import (
	"strings"
	"testing"
	"time"

	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/nodestate"
)

func TestDoctorBlamesTheClockHere(t *testing.T) {
	health := &protocol.Health{}
	all := []node{{1, time.Hour, health}, {2, time.Hour, health}}
	if found := judgeClocks(all); len(found) != 1 || !strings.Contains(found[0].Text, "clock of this machine") {
		t.Errorf("%+v", found)
	}
	if found := judgeClocks(all[:1]); len(found) != 1 || !strings.Contains(found[0].Text, "clock of node 1 is 1h0m ahead") {
		t.Errorf("%+v", found)
	}
}

func TestReachedLimits(t *testing.T) {
	now := time.Unix(1000, 0)
	reached := protocol.ReachedLimit{Name: "filters", User: "User:a", Refused: 3, Reason: "why"}
	reached.Last = now.Add(-time.Minute)
	limits := &protocol.LimitHealth{Reached: []protocol.ReachedLimit{reached}}
	all := []node{
		{id: 1, Health: &protocol.Health{Now: now}},
		{id: 2, Health: &protocol.Health{Now: now, Limits: limits}},
	}
	if got := judgeLimits(all[:1]); got != nil {
		t.Errorf("without refusals: %+v", got)
	}
	const want = "node 2 has reached the limit on filters for User:a: 3 refusals, the last 1m0s ago"
	if got := judgeLimits(all); len(got) != 1 || got[0].Text != want || got[0].Remedy != "why" {
		t.Errorf("%+v", got)
	}
}

func TestOnlyStoppedNodesAreToBeStarted(t *testing.T) {
	for name, n := range map[string]examinedNode{
		"stopped":  {down: "down", visit: &visit{}},
		"alive":    {visit: &visit{}},
		"sick":     {down: "down", visit: &visit{}, seen: nodestate.State{Disk: nodestate.Hung}},
		"starting": {down: "down", visit: &visit{silent: kafkaerr.ErrIsolated}},
	} {
		e := examination{nodes: []examinedNode{n}}
		if got := e.quorum().PartitionRemedy(); strings.Contains(got, "start") != (name == "stopped") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestKeptLogs(t *testing.T) {
	kept := &protocol.KeptLogs{Count: 3, Bytes: 2048, Largest: []string{"logs/a-0", "logs/b-0"}}
	got := judgeKeptLogs([]node{{id: 1, Health: &protocol.Health{}}, {id: 2, Health: &protocol.Health{Kept: kept}}})
	const want = "node 2 keeps 3 logs (2.0 KiB) that its metadata does not explain: " +
		"logs/a-0, logs/b-0, and 1 more that its log names"
	if len(got) != 1 || got[0].Text != want {
		t.Errorf("%+v", got)
	}
}
