package raft

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"balsa/raft/internal/directory"
	"balsa/raft/internal/termstore"
)

// If the log was compacted, a returning replica with old entries must start again with nothing,
// because entries that revoke them may be gone.
func TestNextStepToCompactedLog(t *testing.T) {
	old := replicaView{report{condition: full, incarnation: 7, entries: true}, false}
	half := replicaView{report{condition: joining, incarnation: 8, entries: true}, false}
	fresh := replicaView{report{condition: joining, incarnation: 9}, false}
	voters := []Member{{1, true}, {2, true}}
	for name, c := range map[string]struct {
		members   []Member
		third     replicaView
		compacted bool
		want      step
	}{
		"a former member with old entries is rebuilt":   {voters, old, true, step{kind: stepRebuild, node: 3, incarnation: 7}},
		"a replica that stopped joining is rebuilt":     {voters, half, true, step{kind: stepRebuild, node: 3, incarnation: 8}},
		"a replica without entries is added":            {voters, fresh, true, step{kind: stepAdd, node: 3}},
		"old entries do no harm if the log is complete": {voters, old, false, step{kind: stepAdd, node: 3}},
		"a learner is admitted, not rebuilt":            {append(voters, Member{3, false}), half, true, step{kind: stepAdmit, node: 3, incarnation: 8}},
	} {
		well := replicaView{report{condition: full, entries: true}, true}
		o := groupView{
			self: 1, target: Target{Voters: []NodeID{1, 2, 3}}, members: c.members, compacted: c.compacted,
			replicas: map[NodeID]replicaView{1: well, 2: well, 3: c.third},
		}
		if got := nextStep(o); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestNextStep(t *testing.T) {
	voters := func(ids ...NodeID) (m []Member) {
		for _, id := range ids {
			m = append(m, Member{id, true})
		}
		return m
	}
	well := replicaView{report{condition: full}, true}
	behind := replicaView{report{condition: full}, false}
	in := func(c condition) replicaView { return replicaView{report{condition: c, incarnation: 7}, false} }
	to := func(ids ...NodeID) Target { return Target{Voters: ids} }
	for name, c := range map[string]struct {
		target   Target
		members  []Member
		replicas map[NodeID]replicaView // the others are in service; the leader is 1
		want     step
	}{
		"the members are the target":                            {to(1, 2, 3), voters(1, 2, 3), nil, step{kind: stepDone}},
		"the order of the target does not matter":               {to(3, 2, 1), voters(1, 2, 3), nil, step{kind: stepDone}},
		"a node without a replica is waited for":                {to(1, 2, 4), voters(1, 2, 3), map[NodeID]replicaView{4: in(absent)}, step{kind: stepWait}},
		"a new node is added before others are removed":         {to(1, 2, 4), voters(1, 2, 3), map[NodeID]replicaView{4: in(joining)}, step{kind: stepAdd, node: 4}},
		"all new nodes are added at once":                       {to(4, 5), append(voters(1), Member{4, false}), map[NodeID]replicaView{4: in(admitted), 5: in(joining)}, step{kind: stepAdd, node: 5}},
		"a joining learner is admitted":                         {to(1, 2, 4), append(voters(1, 2, 3), Member{4, false}), map[NodeID]replicaView{4: in(joining)}, step{kind: stepAdmit, node: 4, incarnation: 7}},
		"an admitted learner must catch up":                     {to(1, 2, 4), append(voters(1, 2, 3), Member{4, false}), map[NodeID]replicaView{4: in(admitted)}, step{kind: stepWait}},
		"a learner that caught up is promoted":                  {to(1, 2, 4), append(voters(1, 2, 3), Member{4, false}), nil, step{kind: stepPromote, node: 4}},
		"others are removed when all are in service":            {to(1, 2, 4), voters(1, 2, 3, 4), nil, step{kind: stepRemove, node: 3}},
		"nobody is removed while a voter lags":                  {to(1, 2, 4), voters(1, 2, 3, 4), map[NodeID]replicaView{2: behind}, step{kind: stepWait}},
		"nobody is removed while a voter is down":               {to(1, 2, 4), voters(1, 2, 3, 4), map[NodeID]replicaView{2: in(unreachable)}, step{kind: stepWait}},
		"a majority in service is enough if the target says so": {Target{Voters: []NodeID{1, 2, 4}, Majority: true}, voters(1, 2, 3, 4), map[NodeID]replicaView{2: in(unreachable)}, step{kind: stepRemove, node: 3}},
		"a member to be removed may be down":                    {to(1, 2, 4), voters(1, 2, 3, 4), map[NodeID]replicaView{3: in(unreachable)}, step{kind: stepRemove, node: 3}},
		"the leader is removed last":                            {to(2, 4), voters(1, 2, 3, 4), nil, step{kind: stepRemove, node: 3}},
		"a leader that must go hands over":                      {to(2, 4), voters(1, 2, 4), nil, step{kind: stepTransfer, node: 2}},
		"a learner is removed although a voter is down":         {to(1, 2, 3), append(voters(1, 2, 3), Member{4, false}), map[NodeID]replicaView{2: in(unreachable)}, step{kind: stepRemove, node: 4}},
		"a learner of the target is not promoted":               {Target{Voters: []NodeID{1}, Learners: []NodeID{2}}, append(voters(1), Member{2, false}), nil, step{kind: stepDone}},

		"a damaged voter is removed":                            {to(1, 2, 3), voters(1, 2, 3), map[NodeID]replicaView{3: in(damaged)}, step{kind: stepRemove, node: 3}},
		"a joining voter is removed":                            {to(1, 2, 3), voters(1, 2, 3), map[NodeID]replicaView{3: in(joining)}, step{kind: stepRemove, node: 3}},
		"an admitted voter is removed":                          {to(1, 2, 3), voters(1, 2, 3), map[NodeID]replicaView{3: in(admitted)}, step{kind: stepRemove, node: 3}},
		"a damaged voter stays while another lags":              {to(1, 2, 3), voters(1, 2, 3), map[NodeID]replicaView{3: in(damaged), 2: behind}, step{kind: stepWait}},
		"two damaged voters of three stay":                      {to(1, 2, 3), voters(1, 2, 3), map[NodeID]replicaView{3: in(damaged), 2: in(damaged)}, step{kind: stepWait}},
		"two joining voters of five: the first is removed":      {to(1, 2, 3, 4, 5), voters(1, 2, 3, 4, 5), map[NodeID]replicaView{4: in(joining), 5: in(joining)}, step{kind: stepRemove, node: 4}},
		"one voter of five down, one joining: that is removed":  {to(1, 2, 3, 4, 5), voters(1, 2, 3, 4, 5), map[NodeID]replicaView{4: in(unreachable), 5: in(joining)}, step{kind: stepRemove, node: 5}},
		"two joining voters of five stay while another lags":    {to(1, 2, 3, 4, 5), voters(1, 2, 3, 4, 5), map[NodeID]replicaView{3: behind, 4: in(joining), 5: in(joining)}, step{kind: stepWait}},
		"a damaged non-member is rebuilt":                       {to(1, 2, 3), voters(1, 2), map[NodeID]replicaView{3: in(damaged)}, step{kind: stepRebuild, node: 3, incarnation: 7}},
		"a damaged learner is rebuilt":                          {to(1, 2, 3), append(voters(1, 2), Member{3, false}), map[NodeID]replicaView{3: in(damaged)}, step{kind: stepRebuild, node: 3, incarnation: 7}},
		"a replica that a rebuild would not help is waited for": {to(1, 2, 3), voters(1, 2, 3), map[NodeID]replicaView{3: in(broken)}, step{kind: stepWait}},
		"the damaged one of two voters is removed":              {to(1, 2), voters(1, 2), map[NodeID]replicaView{2: in(damaged)}, step{kind: stepRemove, node: 2}},
	} {
		o := groupView{self: 1, target: c.target, members: c.members, replicas: map[NodeID]replicaView{}}
		for id := NodeID(1); id < 7; id++ {
			o.replicas[id] = well
		}
		maps.Copy(o.replicas, c.replicas)
		got := nextStep(o)
		if got.kind == stepWait && got.why == "" {
			t.Errorf("%s: waits for nothing", name)
		}
		got.why, got.catchingUp = "", false
		if got != c.want {
			t.Errorf("%s: %s %d, want %s %d", name, got.kind, got.node, c.want.kind, c.want.node)
		}
	}
}

// A joining replica can record no vote, neither for others nor for itself.
func TestJoiningReplicaRecordsNoVote(t *testing.T) {
	db, err := termstore.Open(t.TempDir()+"/"+StableFile, false, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	id := GroupID{Partition: 3}
	if err := resetToJoiners(db, []GroupID{id, {Partition: 4}}); err != nil {
		t.Fatal(err)
	}
	stable := db.Group(id.key())
	g := &Group{id: id}
	j := &g.joiner
	if err := j.load(stable); err != nil || !j.joining.Load() || j.incarnation == 0 {
		t.Fatalf("joining %v, incarnation %d, %v", j.joining.Load(), j.incarnation, err)
	}
	guard := votingGuard{stable, j, &directory.Keeper{}}
	if err := guard.SetUint64(lastVoteTerm, 3); err == nil {
		t.Error("recorded the term of a vote")
	}
	if err := guard.Set(lastVoteCand, []byte("1")); err == nil {
		t.Error("recorded a vote")
	}
	if err := guard.SetUint64([]byte("CurrentTerm"), 3); err != nil {
		t.Errorf("term: %v", err)
	}
	if err := g.admit(j.incarnation+2, admission{index: 1}); err == nil {
		t.Error("took the admission of another incarnation")
	}
	if ids := db.Groups(); len(ids) != 2 || ids[0] != id.key() {
		t.Errorf("groups %v", ids)
	}
	if err := stable.Unset(joiningKey); err != nil {
		t.Fatal(err)
	}
	if again := db.Group(id.key()); again.Has(joiningKey) || !again.Has(currentTerm) {
		t.Error("want the term without the mark")
	}
}

func TestUnreadableReplicaIsRebuiltOnlyIfItCanBeSpared(t *testing.T) {
	for name, c := range map[string]struct {
		conditions []condition // of the target's nodes, from the leader on
		members    int
		want       stepKind
		node       NodeID
	}{
		"it is removed":             {[]condition{full, full, unreadable}, 3, stepRemove, 3},
		"and rebuilt":               {[]condition{full, full, unreadable}, 2, stepRebuild, 3},
		"not from a single copy":    {[]condition{full, unreadable, unreadable}, 3, stepDone, 0},
		"no replica is intact":      {[]condition{unreadable, unreadable}, 2, stepDone, 0},
		"not while another is down": {[]condition{full, unreachable, unreadable}, 3, stepWait, 0},
		"after a replaced disk":     {[]condition{full, unreadable, joining}, 3, stepRemove, 3},
		"a leader hands over":       {[]condition{unreadable, unreadable, full}, 3, stepTransfer, 3},
		"not from the last copy":    {[]condition{full, unreadable}, 2, stepDone, 0},
	} {
		o := groupView{self: 1, replicas: map[NodeID]replicaView{}}
		for i, is := range c.conditions {
			n := NodeID(i + 1)
			o.target.Voters, o.replicas[n] = append(o.target.Voters, n), replicaView{report{condition: is}, true}
			if i < c.members {
				o.members = append(o.members, Member{n, true})
			}
		}
		if got := nextStep(o); got.kind != c.want || got.node != c.node {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestReassignmentKeepsTheLastIntactReplica(t *testing.T) {
	o := groupView{self: 1, target: Target{Voters: []NodeID{2}}, members: []Member{{1, true}, {2, true}}}
	o.replicas = map[NodeID]replicaView{1: {report{condition: full}, true}, 2: {report{condition: unreadable}, true}}
	if got := nextStep(o); got.kind != stepWait {
		t.Errorf("%+v", got)
	}
}

func TestMalformedJoiningMarkIsDescribed(t *testing.T) {
	db, err := termstore.Open(filepath.Join(t.TempDir(), "stable.db"), false, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	s := db.Group(GroupID{}.key())
	if err := s.Set(joiningKey, []byte("short")); err != nil {
		t.Fatal(err)
	}
	var j joiner
	if err := j.load(s); err == nil || strings.Contains(err.Error(), "%!") || !strings.Contains(err.Error(), "5 bytes") {
		t.Errorf("err = %v, want one that tells the length", err)
	}
}
