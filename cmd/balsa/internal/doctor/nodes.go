package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/internal/rules/nodestate"
	"balsa/internal/safetext"
	"balsa/protocol"
)

// Limits of a healthy node. The alerts in deploy/monitoring have the same limits for disks.
const (
	maxClockOffset = time.Second
	maxSyncTime    = 500 * time.Millisecond
	minDiskTime    = 2 * human.Day
	maxInUse       = 0.9 // of file descriptors and connections
)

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
			found = append(found, faultf("start it, with --join if it was removed; or run `balsa cluster drain`",
				"node %d has replicas, but is not registered", n.id))
		case n.down == "" && n.visit.isolated && !e.cluster.Isolated:
			found = append(found, faultf("open the ports for brokers (`--peer-listen`) between these two",
				"node %d has no contact with the controller, node %d", n.id, e.cluster.Controller))
		case n.down == "" && n.visit.health != nil && n.visit.health.Unheard != nil:
			found = append(found, faultf("open the ports for brokers (`--peer-listen`) between these two",
				"node %d does not hear node %d, although other nodes do", n.id, *n.visit.health.Unheard))
		case n.down == "" && n.seen.Demoted:
			undo := fmt.Sprintf("after its maintenance: `balsa cluster demote %d --undo`", n.id)
			found = append(found, warningf(undo, "node %d is demoted", n.id))
		case n.down == "" && !n.seen.LeadsFrom.IsZero():
			found = append(found, warningf("look for restarts, pauses and disk faults in its log",
				"node %d was away repeatedly, so it does not lead yet", n.id))
		case n.down == "":
		case n.visit.served():
			found = append(found, faultf("open its port for brokers (`--peer-listen`) to the other nodes",
				"node %d answers here at %s, but the other nodes hear nothing from it", n.id, n.address))
		default:
			remedy := "start it; its log says why it stopped. " +
				"If its disk is lost, see docs/lost-disk.md"
			found = append(found, faultf(remedy, "node %d at %s is %s", n.id, n.address, n.down))
		}
	}
	if e.cluster.Controller < 0 {
		found = append(found, faultf(e.majorityRemedy("start a majority of the nodes"),
			"there is no controller, so nothing can be created or changed"))
	}
	return conclude("nodes", human.Plural(int64(len(e.nodes)), "node")+" in the cluster, none is down", found)
}

// majorityRemedy returns the remedy for Raft groups that lack replicas. That is start only if some node
// does not run.
func (e *examination) majorityRemedy(start string) string {
	sick := func(n examinedNode) bool { return n.seen.Disk != nodestate.Healthy }
	stopped := func(n examinedNode) bool { return n.down != "" && !sick(n) && !n.visit.served() && !n.visit.starts() }
	const lost = "if disks are lost, see `balsa cluster recover --help`"
	switch leaderless := e.cluster.Leaderless > 0 || e.cluster.Controller < 0; {
	case slices.ContainsFunc(e.nodes, stopped) && leaderless:
		return start + "; " + lost
	case slices.ContainsFunc(e.nodes, stopped):
		return start
	case leaderless:
		return "mend the other faults here, or read the nodes' logs; " + lost
	}
	return "mend the other faults here, or wait until the replicas have caught up"
}

// judgeReleases finds upgrades that have not ended. They only warn: all releases serve clients.
func (e *examination) judgeReleases() []finding {
	nodes := map[string][]int32{}
	checkups := e.checkups()
	tells := func(c *checkup) bool { return c.health != nil }
	some := slices.ContainsFunc(slices.Collect(maps.Values(checkups)), tells)
	for id, c := range checkups {
		release := c.release
		if some && !tells(c) && !c.withdrawn { // no cluster has brokers of Kafka and of balsa
			release = "an earlier balsa"
		}
		if release != "" {
			nodes[release] = append(nodes[release], id)
		}
	}
	releases := slices.Sorted(maps.Keys(nodes))
	if len(releases) == 0 {
		return []finding{{Check: "versions", Status: isUnknown, Text: "no node tells its version"}}
	}
	if len(releases) == 1 {
		return conclude("versions", "all nodes run "+releases[0], e.judgeFeatures())
	}
	var runs []string
	for _, release := range releases {
		slices.Sort(nodes[release])
		runs = append(runs, fmt.Sprintf("%s on node %s", release, cli.NodeList(nodes[release])))
	}
	return conclude("versions", "", []finding{warningf("finish the upgrade: install the latest of them on all nodes", "%s", strings.Join(runs, ", "))})
}

// judgeFeatures finds a Kafka cluster whose upgrade lacks the last step. balsa has no such step.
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
	var found []finding
	var slowest time.Duration
	for _, n := range all {
		slowest = max(slowest, n.Sync)
		if n.Sync > maxSyncTime {
			found = append(found, warningf("find out what else uses that disk: `iostat -x 5`", "the disk of node %d is slow: an fsync takes up to %s", n.id, n.Sync))
		}
	}
	fine := "nothing was written lately"
	if slowest > 0 {
		fine = "takes up to " + slowest.String()
	}
	return conclude("fsync", fine, found)
}

// judgeDescriptors finds nodes that will soon refuse connections, or cannot open files.
func judgeDescriptors(all []node) []finding {
	var found []finding
	for _, n := range all {
		if float64(n.OpenFiles) > maxInUse*float64(n.MaxOpenFiles) {
			found = append(found, faultf("raise the limit: `LimitNOFILE=1048576` in its systemd unit, or `ulimit -n 1048576`",
				"node %d uses %d of %d file descriptors", n.id, n.OpenFiles, n.MaxOpenFiles))
		}
		if float64(n.Connections) > maxInUse*float64(n.MaxConnections) {
			found = append(found, faultf("close connections of clients, or raise max-connections and the limit of file descriptors (`ulimit -n`)",
				"node %d has %d of %d connections, and refuses more", n.id, n.Connections, n.MaxConnections))
		}
	}
	return conclude("descriptors", "enough for files and connections", found)
}

// judgeLimits names the limits at which nodes have refused requests lately. It says nothing if
// there are none, because nodes of earlier releases do not tell.
func judgeLimits(all []node) []finding {
	var found []finding
	for _, n := range all {
		if n.Limits == nil {
			continue
		}
		for _, l := range n.Limits.Reached {
			whose := ""
			if l.User != "" {
				whose = " for " + l.User
			}
			ago := human.Roughly(max(n.Now.Sub(l.Last).Round(time.Second), time.Second))
			found = append(found, warningf(l.Reason, "node %d has reached the limit on %s%s: %s, the last %s ago",
				n.id, l.Name, whose, human.Plural(l.Refused, "refusal"), ago))
		}
	}
	if len(found) == 0 {
		return nil
	}
	return conclude("limits", "", found)
}
