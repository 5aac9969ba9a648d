package bubble

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"
	"weak"

	"balsa/raft"
	"balsa/server"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/test/internal/check"
	"balsa/test/sim/internal/plan"
)

// silenceNoticed is how long a broker may take to replace a half-open connection to another, and to
// send the entries again. A follower that lags for so long still counts as in sync.
const silenceNoticed = 20 * time.Second

// inspect stops a cluster that has healed, and checks what it leaves behind.
func (w *World) inspect() {
	ends := w.logEnds(w.newest().Image())
	time.Sleep(time.Second)
	if w.plan.Has(plan.Silence) {
		time.Sleep(silenceNoticed)
	} else if w.plan.Has(plan.FullDisk) {
		time.Sleep(plan.LongestBackoff)
	}
	image := w.newest().Image()
	if !eventually(func() bool { return w.orphan(image) == "" }) {
		w.Violate(check.Leak, "%s", w.orphan(image))
	}
	w.Note("the cluster stops")
	_, err := w.stopNodes()
	if err != nil || !eventually(func() bool { return w.running.Load() == 0 && leftGoroutines() == "" }) {
		w.Violate(check.Leak, "goroutines outlive their programs:\n%s", leftGoroutines())
		return
	}
	for _, topic := range image.Topics() {
		for number, p := range topic.Partitions {
			id := raft.GroupID{Topic: topic.ID, Partition: int32(number)}
			if err := w.compareReplicas(id, p.Replicas, ends[id], topic.Configs["cleanup.policy"]); err != nil {
				w.Violate(check.Diverged, "%s/%d: %v", topic.Name, number, err)
			}
		}
	}
	w.checkMemory()
}

// orphan describes a log that a node should have deleted, if there is one.
func (w *World) orphan(image *metadata.Image) string {
	for _, n := range w.memberNodes() {
		dirs, _ := n.disk.Files().ReadDir(partition.LogsDir)
		for _, dir := range dirs {
			if dir == raft.StampFile {
				continue
			}
			id, _ := raft.ParseGroupID(dir)
			if t := image.TopicByID(
				id.Topic,
			); t == nil ||
				!slices.Contains(t.Partitions[id.Partition].Replicas, raft.NodeID(n.id)) {
				return fmt.Sprintf("node %d keeps the log %s, which is not assigned to it", n.id, dir)
			}
		}
	}
	return ""
}

// leftGoroutines returns the stacks of the bubble's goroutines, without those of the test itself.
func leftGoroutines() string {
	stacks := make([]byte, 1<<20)
	all := strings.Split(string(stacks[:runtime.Stack(stacks, true)]), "\n\n")
	left := slices.DeleteFunc(all[1:], func(stack string) bool {
		return !strings.Contains(stack, "synctest bubble") || strings.Contains(stack, "testing/synctest.")
	})
	return strings.Join(left[:min(len(left), 40)], "\n\n")
}

func (w *World) watchMemory(s weak.Pointer[server.Server]) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.servers = append(w.servers, s)
}

// checkMemory checks that nothing refers to a broker that has stopped, such as a timer.
func (w *World) checkMemory() {
	alive := func(s weak.Pointer[server.Server]) bool { return s.Value() != nil }
	// A bubble keeps stopped timers, and what they refer to, until they are due. A delay may be years
	// away. But it removes them all when a timer fires that was reset.
	sweep := time.AfterFunc(time.Hour, func() {})
	sweep.Reset(time.Millisecond)
	time.Sleep(2 * time.Millisecond)
	for range 3 { // pools keep their content for two collections
		if runtime.GC(); !slices.ContainsFunc(w.servers, alive) {
			return
		}
		time.Sleep(time.Minute)
	}
	w.Violate(check.Leak, "the memory of a broker is still in use after it has stopped")
}
