package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/invariant"
)

// SharePartition identifies a share partition of a group by its partition.
type SharePartition struct {
	Topic     [16]byte
	Partition int32
}

// ShareTaskKind is an action on share partitions.
type ShareTaskKind uint8

// The actions. Each can be repeated.
const (
	InitializeShare ShareTaskKind = iota // create the missing ones; share.auto.offset.reset decides where they start
	DeleteShare                          // delete them
	AlterShare                           // create or reset them, to start at Starts
	AddShare                             // create the missing ones, to start with the partition's first record
)

func (k ShareTaskKind) String() string {
	switch k {
	case InitializeShare:
		return "initialize"
	case DeleteShare:
		return "delete"
	case AlterShare:
		return "alter"
	case AddShare:
		return "add"
	}
	return "unknown"
}

// ShareTask asks the host to act on share partitions, which are on the partitions' leaders. The
// Leader has stored the intended state before, and repeats the task until it succeeds.
type ShareTask struct {
	Kind       ShareTaskKind
	Group      string
	Partitions []SharePartition
	Starts     []int64 // for AlterShare: the start offset of each partition

	done func(now time.Time, errs []*kerr.Error)
}

// inTopics returns the partitions as a set.
func inTopics(partitions []SharePartition) assignment {
	a := assignment{}
	for _, p := range partitions {
		a[p.Topic] = append(a[p.Topic], p.Partition)
	}
	for topic := range a {
		slices.Sort(a[topic])
		a[topic] = slices.Compact(a[topic])
	}
	return a
}

// TakeShareTasks returns the tasks since the last call. The host must call ShareTaskDone for each.
func (l *Leader) TakeShareTasks() []*ShareTask {
	tasks := l.tasks
	l.tasks = nil
	return tasks
}

// ShareTaskDone reports the result of a task: an error for each partition, nil where it succeeded.
// The Leader tries failed partitions again.
func (l *Leader) ShareTaskDone(now time.Time, t *ShareTask, errs []*kerr.Error) {
	invariant.Check(len(errs) == len(t.Partitions), "%d errors for %d share partitions", len(errs), len(t.Partitions))
	t.done(now, errs)
}

// shareRetryDelay is the delay after a first failure. Each further failure doubles it, up to
// shareRetryMax.
const (
	shareRetryDelay = time.Second
	shareRetryMax   = 30 * time.Second
)

// reserve marks share partitions as busy until the next task for them is done. No other task is
// created for them meanwhile.
func (g *shareGroup) reserve(partitions []SharePartition) {
	for _, p := range partitions {
		g.busy[p]++
	}
}

// startTask creates a task for share partitions that were reserved. done may be called after the
// group was deleted, if its topics were.
func (l *Leader) startTask(g *shareGroup, t *ShareTask, done func(now time.Time, errs []*kerr.Error)) {
	t.Group = g.id
	t.done = func(now time.Time, errs []*kerr.Error) {
		for _, p := range t.Partitions {
			count(g.busy, p, -1)
		}
		done(now, errs)
	}
	l.tasks = append(l.tasks, t)
}

// requestTasks creates the tasks that bring share partitions into their stored state. It
// initializes the ones that members need, and deletes the ones in state shareDeleting. It skips
// partitions that are busy, that have just failed, or whose state is not committed.
func (l *Leader) requestTasks(g *shareGroup) {
	if l.shares[g.id] != g {
		return
	}
	topics := l.env.Topics()
	doomed := &ShareTask{Kind: DeleteShare, Partitions: l.partitionsDue(g, shareDeleting, func(topicID) bool { return true })}
	if len(doomed.Partitions) > 0 {
		g.reserve(doomed.Partitions)
		l.startTask(g, doomed, func(now time.Time, errs []*kerr.Error) {
			if l.shares[g.id] == g {
				l.partitionsDeleted(g, now, doomed, errs)
			}
		})
	}
	reads := func(id topicID) bool {
		name, _, ok := topics.ByID(id)
		return ok && g.reads(name)
	}
	for _, wanted := range []*ShareTask{
		{Kind: InitializeShare, Partitions: l.partitionsDue(g, shareInitializing, reads)},
		{Kind: AddShare, Partitions: l.partitionsDue(g, shareAdding, reads)},
	} {
		if len(wanted.Partitions) == 0 {
			continue
		}
		g.reserve(wanted.Partitions)
		l.startTask(g, wanted, func(now time.Time, errs []*kerr.Error) {
			if l.shares[g.id] == g {
				l.partitionsInitialized(g, now, wanted, errs).commit(func(*kerr.Error) {})
			}
		})
	}
}

// partitionsDue returns the partitions in a state for which a task can start.
func (l *Leader) partitionsDue(g *shareGroup, state sharePartitionState, wanted func(topic topicID) bool) (due []SharePartition) {
	if len(g.partitions[state]) == 0 {
		return nil
	}
	recorded := l.state.groups[g.id]
	if recorded == nil || recorded.share == nil {
		return nil
	}
	for _, topic := range sortedTopics(g.partitions[state]) {
		if !wanted(topic) {
			continue
		}
		for _, partition := range g.partitions[state][topic] {
			p := SharePartition{topic, partition}
			if g.busy[p] == 0 && !g.failed[p] && recorded.share.partitions[state].has(topic, partition) {
				due = append(due, p)
			}
		}
	}
	return due
}

// succeeded returns the partitions for which a task succeeded. It schedules another try for the
// others.
func (l *Leader) succeeded(g *shareGroup, now time.Time, t *ShareTask, errs []*kerr.Error) []SharePartition {
	var done []SharePartition
	var last *kerr.Error
	for i, p := range t.Partitions {
		if errs[i] == nil {
			done = append(done, p)
			continue
		}
		g.failed[p], last = true, errs[i]
	}
	if last != nil {
		l.env.Logger.Info("share partition task failed", "group", g.id, "task", t.Kind.String(), "partitions",
			len(t.Partitions)-len(done), "err", last)
		if !g.retry.Armed() {
			g.retryDelay = min(max(2*g.retryDelay, shareRetryDelay), shareRetryMax)
			l.timers.Schedule(&g.retry, now.Add(g.retryDelay))
		}
	} else {
		g.retryDelay = 0
	}
	return done
}

// partitionsInitialized handles the result of a task that creates share partitions. The caller
// commits the returned change. Members get the new partitions with their next heartbeats.
func (l *Leader) partitionsInitialized(g *shareGroup, now time.Time, t *ShareTask, errs []*kerr.Error) *shareChange {
	c := l.shareChange(g)
	there := inTopics(slices.DeleteFunc(l.succeeded(g, now, t, errs), func(p SharePartition) bool {
		state := g.partitionState(p.Topic, p.Partition)
		return state != shareInitializing && state != shareAdding
	}))
	c.move(there, shareInitialized)
	for topic := range there {
		if name, _, ok := l.env.Topics().ByID(topic); ok && g.reads(name) {
			c.set(g.epoch+1, g.targetEpoch, g.topicsHash)
			break
		}
	}
	return c
}
