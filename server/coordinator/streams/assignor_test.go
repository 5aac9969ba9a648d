package streams

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// TestAssign checks assignments of random groups: each task is active at one member, its copies are
// in other processes, the load is balanced, and a second run changes nothing.
func TestAssign(t *testing.T) {
	for seed := range 500 {
		rng := rand.New(rand.NewPCG(uint64(seed), 3))
		work := Workload{Tasks: map[string]int32{}, Stateful: map[string]bool{}, Standbys: rng.IntN(3)}
		for i := range 1 + rng.IntN(4) {
			id := fmt.Sprint(i)
			work.Tasks[id], work.Stateful[id] = 1+rng.Int32N(12), rng.IntN(2) == 0
		}
		threads := 1 + rng.IntN(3)
		var members []Member
		for i := range threads * (1 + rng.IntN(5)) {
			members = append(members, Member{ID: fmt.Sprint("m", i), Process: fmt.Sprint("p", i/threads)})
		}
		result := Assign(work, members)
		checkAssignment(t, seed, work, members, result)
		checkBalance(t, seed, result)
		for i := range members {
			members[i].Active, members[i].Standby = result[i].Active, result[i].Standby
		}
		if again := Assign(work, members); !reflect.DeepEqual(again, result) {
			t.Fatalf("seed %d: the same again is not the same:\n%v\n%v", seed, result, again)
		}
		// A process dies. The others keep their active tasks.
		dead := members[rng.IntN(len(members))].Process
		left := slices.DeleteFunc(members, func(m Member) bool { return m.Process == dead })
		result = Assign(work, left)
		checkAssignment(t, seed, work, left, result)
		for i, m := range left {
			for _, task := range m.Active {
				if !slices.Contains(result[i].Active, task) {
					t.Fatalf("seed %d: %s lost %v when another process died", seed, m.ID, task)
				}
			}
		}
	}
}

func checkAssignment(t *testing.T, seed int, work Workload, members []Member, result []Assignment) {
	t.Helper()
	active := map[Task]int{}
	copies := map[Task]map[string]bool{} // the processes that have a task in either role
	processes := map[string]bool{}
	for i, a := range result {
		processes[members[i].Process] = true
		for _, task := range slices.Concat(a.Active, a.Standby) {
			if copies[task] == nil {
				copies[task] = map[string]bool{}
			}
			if copies[task][members[i].Process] {
				t.Fatalf("seed %d: process %s has %v twice", seed, members[i].Process, task)
			}
			copies[task][members[i].Process] = true
		}
		for _, task := range a.Active {
			active[task]++
		}
	}
	if len(members) == 0 {
		return
	}
	for id, n := range work.Tasks {
		want := 1
		if work.Stateful[id] {
			want = min(1+work.Standbys, len(processes))
		}
		for partition := range n {
			task := Task{id, partition}
			if active[task] != 1 || len(copies[task]) != want {
				t.Fatalf("seed %d: %v is active at %d members and in %d processes, want 1 and %d", seed, task, active[task], len(copies[task]), want)
			}
		}
	}
}

// checkBalance: in a new group, all members have the same number of active tasks, or one more.
func checkBalance(t *testing.T, seed int, result []Assignment) {
	t.Helper()
	least, most := 1<<30, 0
	for _, a := range result {
		least, most = min(least, len(a.Active)), max(most, len(a.Active))
	}
	if most-least > 1 {
		t.Fatalf("seed %d: members have %d to %d active tasks", seed, least, most)
	}
}

// TestStandbyTakesOver: a process that has copies of tasks' state gets those tasks, up to its fair
// part.
func TestStandbyTakesOver(t *testing.T) {
	work := Workload{Tasks: map[string]int32{"0": 6}, Stateful: map[string]bool{"0": true}, Standbys: 1}
	members := []Member{{ID: "a", Process: "a"}, {ID: "b", Process: "b"}, {ID: "c", Process: "c"}}
	first := Assign(work, members)
	for i := range members {
		members[i].Active, members[i].Standby = first[i].Active, first[i].Standby
	}
	second := Assign(work, members[1:])
	strangers := 0
	for i, a := range second {
		for _, task := range a.Active {
			m := members[i+1]
			if !slices.Contains(m.Active, task) && !slices.Contains(m.Standby, task) {
				strangers++
			}
		}
	}
	if strangers != 1 { // b has copies of both tasks of a, and room for one
		t.Errorf("%d tasks go where their state is not; before %v, now %v", strangers, first, second)
	}
}

// BenchmarkAssign is an application with 10,000 tasks at 200 threads of which one leaves.
func BenchmarkAssign(b *testing.B) {
	work := Workload{Tasks: map[string]int32{}, Stateful: map[string]bool{}, Standbys: 1}
	for i := range 10 {
		work.Tasks[fmt.Sprint(i)], work.Stateful[fmt.Sprint(i)] = 1000, i%2 == 0
	}
	members := make([]Member, 200)
	for i := range members {
		members[i] = Member{ID: fmt.Sprint("m", i), Process: fmt.Sprint("p", i/4)}
	}
	for i, a := range Assign(work, members) {
		members[i].Active, members[i].Standby = a.Active, a.Standby
	}
	for b.Loop() {
		Assign(work, members[1:])
	}
}
