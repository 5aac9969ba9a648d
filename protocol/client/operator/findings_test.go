package operator

import (
	"strings"
	"testing"
	"time"

	"balsa/protocol"
	"balsa/protocol/rules/nodestate"
)

func TestFindingsHaveRemedies(t *testing.T) {
	up, down := Node{ID: 1, State: stateUp}, Node{ID: 2, State: stateDown + noHeartbeats}
	told := func(id int32, report protocol.Health) Node { return Node{ID: id, State: stateUp, Report: &report} }
	expired := protocol.Health{Now: time.Unix(60, 0), TLS: &protocol.TLSHealth{
		Certificates: []protocol.Certificate{{File: "a.pem", NotAfter: time.Unix(0, 0)}},
	}}
	for name, test := range map[string]struct {
		health Health
		want   []string // a part of "TEXT | REMEDY" for each finding; ! marks a fault
	}{
		"healthy": {Health{Nodes: []Node{up}}, nil},
		"a node is down": {
			Health{Nodes: []Node{up, down}, Partitions: 1, UnderReplicated: 1},
			[]string{"!node 2 is down: no heartbeats | " + StoppedRemedy, "!| start the nodes that are down"},
		},
		"no majority": {
			Health{Nodes: []Node{up, down}, Controller: -1, Isolated: true},
			[]string{"!Otherwise start a majority of the nodes; if disks are lost", "!node 2 is", "!no controller"},
		},
		"a full disk": {
			Health{Nodes: []Node{{ID: 1, State: stateUp, Disk: Disk{Total: 1}}}}, []string{"!| delete topics"},
		},
		"reports": {
			Health{Nodes: []Node{told(1, protocol.Health{Version: "1"}), told(2, expired)}},
			[]string{"!a.pem of node 2 expired", "| finish the upgrade"},
		},
	} {
		test.health.Judge(0)
		found := test.health.Findings()
		if len(found) != len(test.want) {
			t.Errorf("%s: %+v", name, found)
			continue
		}
		for i, f := range found {
			want, fault := strings.CutPrefix(test.want[i], "!")
			if !strings.Contains(f.Text+" | "+f.Remedy, want) || f.Fault != fault {
				t.Errorf("%s: %+v, want %s", name, f, test.want[i])
			}
		}
	}
}

func TestEveryOutageHasARemedy(t *testing.T) {
	for want, o := range map[string]Outage{
		StoppedRemedy:           {Down: []int32{3}, Leaderless: 1},
		"start the nodes":       {Down: []int32{2, 3}},
		"start a majority":      {Isolated: true},
		"add space":             {DiskFull: true},
		"read the nodes' logs":  {InternalLeaderless: 1},
		nodestate.Hung.Remedy(): {Down: []int32{2}, States: map[int32]nodestate.State{2: {Disk: nodestate.Hung}}},
	} {
		if got := o.Remedy(); !strings.Contains(got, want) {
			t.Errorf("%+v: %q, want %q", o, got, want)
		}
	}
	if got := (Outage{}).Remedy(); got != "" {
		t.Errorf("without an outage: %q", got)
	}
}
