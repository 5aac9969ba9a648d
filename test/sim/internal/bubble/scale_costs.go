package bubble

import (
	"math"
	"runtime"
	"strings"
	"time"

	"balsa/test/sim/internal/network"
	"balsa/test/sim/internal/scale"
)

// sent returns the traffic so far from each node to the other nodes.
func (w *World) sent() []network.Traffic {
	nodes := w.memberNodes()
	all := make([]network.Traffic, len(nodes))
	for i, from := range nodes {
		for _, to := range nodes {
			t := w.network.Sent(from.ip, to.ip)
			all[i].Writes += t.Writes
			all[i].Bytes += t.Bytes
		}
	}
	return all
}

// sentBytes returns the bytes so far between all nodes.
func (w *World) sentBytes() (sum float64) {
	for _, t := range w.sent() {
		sum += float64(t.Bytes)
	}
	return sum
}

// idleRates waits for idleTime, and returns the traffic meanwhile.
func (w *World) idleRates() (r scale.Rates) {
	before := w.sent()
	time.Sleep(idleTime)
	for i, after := range w.sent() {
		writes := float64(after.Writes-before[i].Writes) / idleTime.Seconds()
		r.MostWrites = max(r.MostWrites, writes)
		r.Writes += writes / float64(len(before))
		r.Bytes += float64(after.Bytes-before[i].Bytes) / idleTime.Seconds() / float64(len(before))
	}
	return r
}

// measureNodes counts connections, goroutines and memory. No client and no killed broker may run,
// because they share the process with the nodes.
func (w *World) measureNodes(f *scale.Figures) {
	nodes := float64(f.Nodes)
	for _, n := range w.memberNodes() {
		f.Connections += float64(n.process().host.Connections()) / nodes
	}
	for range 3 { // pools keep their content for two collections
		runtime.GC()
	}
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	f.Memory = (float64(stats.StackInuse) + brokerHeap()) / nodes
	f.Goroutines = float64(runtime.NumGoroutine()) / nodes
}

// brokerHeap estimates the live heap without the simulated disks and network. It reads the memory
// profile, because only the stack of an allocation tells them from the brokers.
func brokerHeap() (bytes float64) {
	var records []runtime.MemProfileRecord
	n, complete := runtime.MemProfile(nil, false)
	for !complete {
		records = make([]runtime.MemProfileRecord, n+100)
		n, complete = runtime.MemProfile(records, false)
	}
	for i := range records[:n] {
		if r := &records[i]; r.InUseObjects() > 0 && !isSimulated(r.Stack()) {
			// The profile has an object with a probability that grows with its size.
			size := float64(r.InUseBytes()) / float64(r.InUseObjects())
			bytes += float64(r.InUseBytes()) / (1 - math.Exp(-size/float64(runtime.MemProfileRate)))
		}
	}
	return bytes
}

// isSimulated reports whether a stack leads through a simulated disk or the network.
func isSimulated(stack []uintptr) bool {
	for frames, more := runtime.CallersFrames(stack), true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		for _, prefix := range []string{"balsa/log/vfs.", "balsa/test/sim/internal/disk.", "balsa/test/sim/internal/network."} {
			if strings.HasPrefix(frame.Function, prefix) {
				return true
			}
		}
	}
	return false
}
