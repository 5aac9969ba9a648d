package group

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/server/coordinator/streams"
)

// layOut plans a topology for the current topics. It does not change the group.
func (g *streamsGroup) layOut(t *streams.Topology, topics Topics) (streamsLayout, *refusal) {
	if g.layout.version == topics.Version() {
		return g.layout, nil
	}
	plan, err := t.Plan(func(topic string) (int32, bool) {
		_, partitions, ok := topics.ByName(topic)
		return partitions, ok
	})
	if err != nil {
		return streamsLayout{}, refuse(kerr.StreamsInvalidTopology, "%s", err)
	}
	return streamsLayout{version: topics.Version(), hash: hashTopics(t.Required(), topics), plan: plan}, nil
}

// advance stores the plan. It increments the group epoch if changed is set, or if the topics or the
// group's configs have changed.
func (c *streamsChange) advance(layout streamsLayout, changed bool) {
	g := c.group
	g.layout = layout
	next := g.streamsEpochs
	next.topicsHash, next.validated, next.standbys = layout.hash, noTopology, c.leader.standbys(g.id)
	if layout.plan.Ready() {
		next.validated = g.topology.Epoch
	}
	if changed || next != g.streamsEpochs {
		next.epoch++
		c.do(streamsGroupStored{g.id, next})
	}
}

// standbys returns streams.num.standby.replicas of a group.
func (l *Leader) standbys(group string) int32 {
	if n, ok := l.groupNumber(group, "streams.num.standby.replicas"); ok {
		return n
	}
	return l.env.Config.StreamsStandbys
}

// retarget computes the target assignments if they are older than the group epoch. While topics are
// missing, members have no tasks. If the assignments are refused, the earlier ones stay.
func (c *streamsChange) retarget(now time.Time) *refusal {
	g := c.group
	if g.epoch <= g.targetEpoch || g.gathering.Armed() {
		return nil
	}
	work := streams.Workload{Standbys: int(g.standbys), Stateful: map[string]bool{}}
	if g.layout.plan.Ready() {
		work.Tasks = g.layout.plan.Tasks
	}
	for i := range g.topology.Subtopologies {
		s := &g.topology.Subtopologies[i]
		work.Stateful[s.ID] = len(s.Changelogs) > 0
	}
	members := make([]streams.Member, 0, len(g.members))
	for id, m := range sorted(g.members) {
		members = append(members, streams.Member{
			ID: id, Process: m.process, Active: tasksOf(g.target[id], activeTask), Standby: tasksOf(g.target[id], standbyTask),
		})
	}
	targets := make([]taskSet, len(members))
	for i, a := range streams.Assign(work, members) {
		targets[i] = taskSet{}
		addTasks(targets[i], activeTask, a.Active)
		addTasks(targets[i], standbyTask, a.Standby)
	}
	if r := c.leader.admitTargets(now, g.id, &g.targetBytes, sizeOfTargets(slices.Values(targets))); r != nil {
		return r
	}
	changed := 0
	for i, target := range targets {
		if id := members[i].ID; !target.equal(g.target[id]) {
			changed++
			c.do(streamsTargetStored{g.id, id, target})
		}
	}
	next := g.streamsEpochs
	next.targetEpoch = g.epoch
	c.do(streamsGroupStored{g.id, next})
	c.leader.logRebalance(len(members) > 1, "group assignment computed",
		"group", g.id, "epoch", g.epoch, "members", len(members),
		"assignor", "sticky", "changed", changed)
	return nil
}

func tasksOf(set taskSet, role taskRole) (tasks []streams.Task) {
	for kind, partitions := range set {
		for _, partition := range partitions {
			if kind.role == role {
				tasks = append(tasks, streams.Task{Subtopology: kind.subtopology, Partition: partition})
			}
		}
	}
	return tasks
}

// addTasks adds tasks, which are in ascending order, to a set.
func addTasks(set taskSet, role taskRole, tasks []streams.Task) {
	for _, t := range tasks {
		kind := taskKind{role, t.Subtopology}
		set[kind] = append(set[kind], t.Partition)
	}
}

// TopicsTask asks the host to create the internal topics of an application. The host reports the
// result with Leader.TopicsCreated.
type TopicsTask struct {
	Group  string
	Topics []streams.InternalTopic
	group  *streamsGroup
}

// topicCreation is the state of creating a group's internal topics.
type topicCreation struct {
	running bool
	began   time.Time         // start of the first attempt
	retry   time.Time         // earliest time of the next attempt
	failed  map[string]string // errors by topic
	// forbidden says that the latest member may not create the topics. Another member may.
	forbidden bool
}

// createTopics asks for the missing internal topics, unless a task for them is running or has just
// failed.
func (l *Leader) createTopics(g *streamsGroup, now time.Time) {
	if l.streams[g.id] != g || len(g.layout.plan.Missing) == 0 || g.creation.running || now.Before(g.creation.retry) {
		return
	}
	g.creation.running = true
	if g.creation.began.IsZero() {
		g.creation.began = now
	}
	l.topics = append(l.topics, &TopicsTask{Group: g.id, Topics: g.layout.plan.Missing, group: g})
}

// checkCreation notes the missing internal topics that a member may not create. As in Kafka, none is
// created then. The group waits until a time for a member that may create all of them.
func (g *streamsGroup) checkCreation(rights Rights, until time.Time) {
	if rights == nil || g.creation.running {
		return
	}
	failed := map[string]string{}
	for _, t := range g.layout.plan.Missing {
		if !rights.MayCreate(t.Name) {
			failed[t.Name] = "Unauthorized to CREATE"
		}
	}
	switch {
	case len(failed) > 0:
		g.creation = topicCreation{began: g.creation.began, retry: until, failed: failed, forbidden: true}
	case g.creation.forbidden:
		g.creation = topicCreation{began: g.creation.began}
	}
}

// TakeTopicsTasks returns the tasks since the last call.
func (l *Leader) TakeTopicsTasks() []*TopicsTask {
	tasks := l.topics
	l.topics = nil
	return tasks
}

// TopicsCreated reports the result of a TopicsTask. failed has the errors of the topics that could
// not be created. As in Kafka, the first heartbeat after two intervals tries them again.
func (l *Leader) TopicsCreated(now time.Time, t *TopicsTask, failed map[string]string) {
	g := t.group
	if len(failed) == 0 {
		g.creation = topicCreation{}
		return
	}
	g.creation.running, g.creation.failed = false, failed
	g.creation.retry = now.Add(2 * l.streamsInterval(g.id))
}

// missingDetail lists the missing internal topics, with the errors of their creation.
func (g *streamsGroup) missingDetail() string {
	const shown = 3
	detail := g.layout.plan.Detail
	if len(g.creation.failed) == 0 {
		return detail
	}
	var why []string
	for _, topic := range slices.Sorted(maps.Keys(g.creation.failed)) {
		why = append(why, topic+" ("+g.creation.failed[topic]+")")
	}
	more := ""
	if len(why) > shown {
		more = " and " + strconv.Itoa(len(why)-shown) + " more"
		why = why[:shown]
	}
	return detail + "; Creation failed: " + strings.Join(why, ", ") + more + "."
}
