package doctor

import (
	"maps"
	"slices"
	"time"

	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/nodestate"
)

// maxClockOffset is how far the clock of a healthy node may differ from the one here.
const maxClockOffset = time.Second

// checkupOf returns what a node tells about itself, or nil. A node that cannot be reached at the
// address that it advertises may be behind a seed address.
func (e *examination) checkupOf(n *examinedNode) *checkup {
	if n.visit.served() && (n.visit.health == nil || n.visit.health.Node == n.id) {
		return &n.visit.checkup
	}
	for _, v := range e.seeds {
		if e.leadsTo(v, n.id) {
			return &v.checkup
		}
	}
	return nil
}

// leadsTo says whether a node serves the client at a seed address.
func (e *examination) leadsTo(v *visit, id int32) bool {
	return v.served() && (len(e.nodes) == 1 || v.health != nil && v.health.Node == id)
}

// checkups returns what the nodes tell about themselves, by node id.
func (e *examination) checkups() map[int32]*checkup {
	all := map[int32]*checkup{}
	for i := range e.nodes {
		if c := e.checkupOf(&e.nodes[i]); c != nil {
			all[e.nodes[i].id] = c
		}
	}
	return all
}

func (e *examination) judgeNodes() []finding {
	var found []finding
	for _, n := range e.nodes {
		switch {
		case n.seen.Disk.Broken() && n.down != "":
			found = append(found, faultf("", "node %d is out of service%s, because of its disk", n.id, n.seen.Since()))
		case n.seen.Disk != nodestate.Healthy && n.down == "": // judgeDisks reports the cause
		case n.visit.starts():
			found = append(found, faultf("its log says what it waits for", "node %d serves no clients: %s",
				n.id, connect.DialReason(n.visit.silent)))
		case n.unregistered:
			found = append(found, faultf(operator.UnregisteredRemedy,
				"node %d has replicas, but is not registered", n.id))
		case n.down == "" && n.visit.isolated && !e.cluster.Isolated:
			found = append(found, faultf(operator.UnlinkedRemedy,
				"node %d has no contact with the controller, node %d", n.id, e.cluster.Controller))
		case n.down == "" && n.visit.health != nil && n.visit.health.Unheard != nil:
			found = append(found, adopt(operator.Report{ID: n.id, Health: n.visit.health}.LinkFindings())...)
		case n.down == "":
			found = append(found, adopt(operator.LeadershipFindings(n.id, n.seen))...)
		case n.visit.served():
			found = append(found, faultf("open its port for brokers (`--peer-listen`) to the other nodes",
				"node %d answers here at %s, but the other nodes hear nothing from it", n.id, n.address))
		default:
			found = append(found, faultf(operator.StoppedRemedy, "node %d at %s is %s", n.id, n.address, n.down))
		}
	}
	if e.cluster.Controller < 0 {
		found = append(found, faultf(e.quorum().ControllerRemedy(),
			"there is no controller, so nothing can be created or changed"))
	}
	return conclude("nodes", human.Plural(int64(len(e.nodes)), "node")+" in the cluster, none is down", found)
}

// quorum says why Raft groups lack replicas.
func (e *examination) quorum() operator.Quorum {
	sick := func(n examinedNode) bool { return n.seen.Disk != nodestate.Healthy }
	stopped := func(n examinedNode) bool { return n.down != "" && !sick(n) && !n.visit.served() && !n.visit.starts() }
	return operator.Quorum{
		Stopped:    slices.ContainsFunc(e.nodes, stopped),
		Leaderless: e.cluster.Leaderless > 0 || e.cluster.Controller < 0,
	}
}

// judgeReleases finds upgrades that have not ended. They only warn: all releases serve clients.
func (e *examination) judgeReleases() []finding {
	nodes := operator.Releases{}
	for id, c := range e.checkups() {
		if c.release != "" {
			nodes.Add(c.release, id)
		}
	}
	releases := slices.Sorted(maps.Keys(nodes))
	if len(releases) == 0 {
		return []finding{{Check: "versions", Status: isUnknown, Text: "no node tells its version"}}
	}
	if len(releases) == 1 {
		return conclude("versions", "all nodes run "+releases[0], append(e.judgeFeatures(), e.judgeHeldUpgrade()...))
	}
	return conclude("versions", "", adopt(nodes.Findings()))
}

// judgeHeldUpgrade finds a cluster whose nodes all run a release, and which lacks the level of that release.
func (e *examination) judgeHeldUpgrade() []finding {
	const feature = "balsa.version"
	checkups := e.checkups()
	for _, c := range checkups {
		if c.finalized[feature] >= c.supported[feature] {
			return nil
		}
	}
	if len(checkups) < len(e.nodes) {
		return nil // the level waits for a node that is down
	}
	return []finding{warningf("once you are sure that you will not go back, restart the nodes without hold-upgrade",
		"the upgrade is held back, so the cluster lacks this release's protections of its settings")}
}

// judgeFeatures finds a Kafka cluster whose upgrade lacks the last step.
func (e *examination) judgeFeatures() []finding {
	const feature = "metadata.version"
	var used, possible int16
	for _, c := range e.checkups() {
		if level := c.supported[feature]; !c.balsa && (possible == 0 || level < possible) {
			used, possible = c.finalized[feature], level
		}
	}
	if used == 0 || used >= possible {
		return nil
	}
	return []finding{warningf("finish the upgrade: `kafka-features.sh --bootstrap-server "+safetext.Word(e.nodes[0].address)+" upgrade --release-version VERSION`",
		"the nodes support level %d of %s, but the cluster uses %d", possible, feature, used)}
}

// judgeHealth looks at what only balsa's nodes tell.
func (e *examination) judgeHealth() []finding {
	var all []node
	forbidden := false
	for id, c := range e.checkups() {
		forbidden = forbidden || c.forbidden
		if c.health != nil {
			all = append(all, node{id, c.ahead, c.health})
		}
	}
	switch {
	case len(all) == 0 && forbidden:
		return []finding{{
			Check: "health", Status: isUnknown, Text: "clocks, fsync times and descriptors: this user may not ask for them",
			Remedy: "`balsa acl add " + safetext.Flag("--user", e.user) + " --allow describe --cluster`",
		}}
	case len(all) == 0:
		return []finding{{Check: "health", Status: isUnknown, Text: "clocks, fsync times and descriptors: these brokers do not tell"}}
	}
	slices.SortFunc(all, func(a, b node) int { return int(a.id) - int(b.id) })
	return slices.Concat(judgeClocks(all), judgeSyncs(all), judgeUnsynced(all), judgeDescriptors(all),
		judgeCertificates(all), judgeLimits(all), judgeKeptLogs(all))
}

// node is a node that tells its health.
type node struct {
	id    int32
	ahead time.Duration // see checkup
	*protocol.Health
}

// judgeEach judges one part of each node's report.
func judgeEach(all []node, judge func(operator.Report) []operator.Finding) (found []finding) {
	for _, n := range all {
		found = append(found, adopt(judge(operator.Report{ID: n.id, Health: n.Health}))...)
	}
	return found
}

// judgeClocks compares the clocks of the nodes with the one here. If all nodes disagree with it, the
// clock here is wrong.
func judgeClocks(all []node) []finding {
	const remedy = "`timedatectl set-ntp true`"
	var found []finding
	for _, n := range all {
		if n.ahead.Abs() > maxClockOffset {
			where := "ahead of"
			if n.ahead < 0 {
				where = "behind"
			}
			found = append(found, faultf("on that node: "+remedy, "the clock of node %d is %s %s this machine's", n.id, human.Roughly(n.ahead.Abs().Round(time.Second)), where))
		}
	}
	if len(found) == len(all) && len(all) > 1 {
		found = []finding{faultf("here: "+remedy, "the clock of this machine differs from those of all nodes, by %s from node %d",
			human.Roughly(all[0].ahead.Abs().Round(time.Second)), all[0].id)}
	}
	for _, n := range all {
		if n.ClockAhead != 0 {
			found = append(found, faultf(nodestate.ClockRemedy, "%s", nodestate.ClockProblem(n.id, n.ClockAhead)))
		}
	}
	return conclude("clocks", "all within a second of this machine's", found)
}

func judgeSyncs(all []node) []finding {
	var slowest time.Duration
	for _, n := range all {
		slowest = max(slowest, n.Sync)
	}
	fine := "nothing was written lately"
	if slowest > 0 {
		fine = "takes up to " + slowest.String()
	}
	return conclude("fsync", fine, judgeEach(all, operator.Report.SyncFindings))
}

func judgeDescriptors(all []node) []finding {
	found := judgeEach(all, operator.Report.DescriptorFindings)
	return conclude("descriptors", "enough for files and connections", found)
}

// judgeLimits says nothing if no node is at a limit.
func judgeLimits(all []node) []finding {
	found := judgeEach(all, operator.Report.LimitFindings)
	if len(found) == 0 {
		return nil
	}
	return conclude("limits", "", found)
}
