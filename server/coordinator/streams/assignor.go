package streams

import (
	"cmp"
	"container/heap"
	"slices"
)

// Task is the unit of work of an application: it reads one partition of each source topic of a
// subtopology.
type Task struct {
	Subtopology string
	Partition   int32
}

// Member is a member of an application's group, with its previous target assignment.
type Member struct {
	ID      string
	Process string // members of the same process share its disk and memory
	Active  []Task
	Standby []Task
}

// Assignment is a member's target assignment.
type Assignment struct {
	Active  []Task
	Standby []Task
}

// Workload describes the tasks of an application.
type Workload struct {
	Tasks    map[string]int32 // number of tasks by subtopology, see Plan
	Stateful map[string]bool  // subtopologies with state, which standby tasks copy
	Standbys int              // standby tasks for each stateful task (num.standby.replicas)
}

// Assign computes an assignment for each member, in the order of members. It follows the rules of
// Kafka's "sticky" assignor. A task stays with its member, or moves to a member that had its
// standby task, unless that member has its fair share of tasks already. All other tasks go to the
// process with the fewest tasks per member. No process gets a task twice.
func Assign(work Workload, members []Member) []Assignment {
	a := newAssignor(work, members)
	if len(members) > 0 {
		a.assignActive(work.list(false))
		if work.Standbys > 0 {
			a.assignStandby(work.list(true), work.Standbys)
		}
	}
	for i := range a.result {
		slices.SortFunc(a.result[i].Active, Task.compare)
		slices.SortFunc(a.result[i].Standby, Task.compare)
	}
	return a.result
}

func (t Task) compare(other Task) int {
	return cmp.Or(cmp.Compare(t.Subtopology, other.Subtopology), cmp.Compare(t.Partition, other.Partition))
}

// byPartition orders tasks by partition first, because subtopologies often share source topics.
func byPartition(a, b Task) int {
	return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Subtopology, b.Subtopology))
}

func (w Workload) list(stateful bool) []Task {
	var tasks []Task
	for id, n := range w.Tasks {
		if !stateful || w.Stateful[id] {
			for partition := range n {
				tasks = append(tasks, Task{id, partition})
			}
		}
	}
	slices.SortFunc(tasks, byPartition)
	return tasks
}

// assignor is the state of one Assign.
type assignor struct {
	result    []Assignment
	members   []*worker // in the order of the argument
	processes byLoad
	active    map[Task]*worker   // previous member of each active task
	standby   map[Task][]*worker // previous members of each standby task
	// quota limits the active tasks that a member keeps, and total its tasks of both kinds.
	quota, total quota
}

// worker is a member or a process, with its load.
type worker struct {
	order    int // position among the members or processes; decides ties
	tasks    int
	capacity int // of a process: its members; of a member: 1
	at       int // position in its heap

	process *worker       // of a member
	members byLoad        // of a process
	has     map[Task]bool // of a process
}

func newAssignor(work Workload, members []Member) *assignor {
	a := &assignor{result: make([]Assignment, len(members)), active: map[Task]*worker{}, standby: map[Task][]*worker{}}
	processes := map[string]*worker{}
	for i, m := range members {
		p := processes[m.Process]
		if p == nil {
			p = &worker{order: len(processes), has: map[Task]bool{}}
			processes[m.Process] = p
			heap.Push(&a.processes, p)
		}
		p.capacity++
		w := &worker{order: i, capacity: 1, process: p}
		heap.Push(&p.members, w)
		a.members = append(a.members, w)
		for _, t := range m.Active {
			a.active[t] = w
		}
		for _, t := range m.Standby {
			a.standby[t] = append(a.standby[t], w)
		}
	}
	active, total := 0, 0
	for id, n := range work.Tasks {
		active += int(n)
		total += int(n)
		if work.Stateful[id] {
			total += int(n) * work.Standbys
		}
	}
	a.quota, a.total = quota{active, len(members)}, quota{total, len(members)}
	return a
}

// quota divides tasks evenly among members. When a member has its full part, it is left out with
// its tasks, and the others share the rest.
type quota struct{ tasks, members int }

func (q *quota) each() int {
	if q.members == 0 {
		return 0
	}
	return (q.tasks + q.members - 1) / q.members
}

// taken updates the quota after a member has got a task. tasks is the member's number of tasks now.
func (q *quota) taken(tasks int) {
	if tasks == q.each() {
		q.members--
		q.tasks -= tasks
	}
}

// give assigns a task to a member.
func (a *assignor) give(t Task, w *worker, active bool) {
	p := w.process
	w.tasks++
	p.tasks++
	p.has[t] = true
	heap.Fix(&p.members, w.at)
	heap.Fix(&a.processes, p.at)
	result := &a.result[w.order]
	if active {
		result.Active = append(result.Active, t)
		a.quota.taken(w.tasks)
	} else {
		result.Standby = append(result.Standby, t)
	}
	a.total.taken(w.tasks)
}

func (a *assignor) assignActive(tasks []Task) {
	tasks = slices.DeleteFunc(tasks, func(t Task) bool {
		w := a.active[t]
		if w == nil || w.tasks >= a.quota.each() {
			return false
		}
		a.give(t, w, true)
		return true
	})
	tasks = slices.DeleteFunc(tasks, func(t Task) bool {
		w := leastLoaded(a.standby[t], t)
		if w == nil || w.tasks >= a.quota.each() {
			return false
		}
		a.give(t, w, true)
		return true
	})
	slices.SortFunc(tasks, Task.compare) // so that a new group gets ranges
	for _, t := range tasks {
		a.give(t, a.processes[0].members[0], true)
	}
}

func (a *assignor) assignStandby(tasks []Task, copies int) {
	type open struct {
		task   Task
		copies int
	}
	var rest []open
	slices.Reverse(tasks) // active tasks were given out from the front
	for _, t := range tasks {
		for given := range copies {
			w := a.active[t]
			if w == nil || w.process.has[t] || w.tasks >= a.total.each() {
				w = leastLoaded(a.standby[t], t)
			}
			if w == nil || w.tasks >= a.total.each() {
				rest = append(rest, open{t, copies - given})
				break
			}
			a.give(t, w, false)
		}
	}
	slices.SortFunc(rest, func(a, b open) int { return b.task.compare(a.task) })
	for _, o := range rest {
		for range o.copies {
			w := a.processWithout(o.task)
			if w == nil {
				break // there are fewer processes than copies
			}
			a.give(o.task, w.members[0], false)
		}
	}
}

// processWithout returns the process with the lowest load among the processes without task t. It
// returns nil if all processes have the task.
func (a *assignor) processWithout(t Task) *worker {
	var passed []*worker
	var found *worker
	for len(a.processes) > 0 {
		if p := a.processes[0]; !p.has[t] {
			found = p
			break
		}
		passed = append(passed, heap.Pop(&a.processes).(*worker))
	}
	for _, p := range passed {
		heap.Push(&a.processes, p)
	}
	return found
}

// leastLoaded returns the member whose process has the lowest load. It ignores processes that have
// the task, and returns nil if no member is left.
func leastLoaded(members []*worker, t Task) *worker {
	var best *worker
	for _, w := range members {
		if !w.process.has[t] && (best == nil || w.process.less(best.process) || w.process == best.process && w.less(best)) {
			best = w
		}
	}
	return best
}

// less compares loads, which are tasks per member.
func (w *worker) less(other *worker) bool {
	return cmp.Or(cmp.Compare(w.tasks*other.capacity, other.tasks*w.capacity), cmp.Compare(w.order, other.order)) < 0
}

// byLoad implements heap.Interface. The worker with the lowest load is first.
type byLoad []*worker

func (b byLoad) Len() int           { return len(b) }
func (b byLoad) Less(i, j int) bool { return b[i].less(b[j]) }

func (b byLoad) Swap(i, j int) {
	b[i], b[j] = b[j], b[i]
	b[i].at, b[j].at = i, j
}

// Push implements heap.Interface. Callers use heap.Push.
func (b *byLoad) Push(x any) {
	w := x.(*worker)
	w.at = len(*b)
	*b = append(*b, w)
}

// Pop implements heap.Interface. Callers use heap.Pop.
func (b *byLoad) Pop() any {
	last := (*b)[len(*b)-1]
	*b = (*b)[:len(*b)-1]
	return last
}
