package bubble

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/server"
	"balsa/test/sim/internal/network"
	"balsa/test/sim/internal/process"
)

// machine runs a program. It starts it again after each fault that ends it.
type machine struct {
	world *World
	name  string
	ip    netip.Addr
	skew  atomic.Int64
	// boot prepares a new process, and returns its program.
	boot func(*instance) (program func(context.Context))
	// ended is called when the program of the current process has returned. It reports whether
	// to start it again.
	ended func(*instance) bool

	mu      sync.Mutex // guards the fields below
	current *instance  // nil: no process runs
	holds   int        // faults that keep the program from starting
	loads   []process.Load
}

// instance is one process of a machine.
type instance struct {
	process.Process
	name    string
	began   time.Duration
	host    *network.Host
	stop    context.CancelCauseFunc
	asked   atomic.Bool // to stop
	killed  atomic.Bool
	refused atomic.Bool // it has said that the cluster refuses its data directory
	leased  atomic.Bool // it has begun to use the archive; after a crash it first waits for its lease
	// detach leaves the disk to the next process. Nil: the machine has none.
	detach func(powerCut bool)
}

// hold keeps the program from starting, until release is called.
func (m *machine) hold() (release func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.holds++
	return func() {
		m.mu.Lock()
		m.holds--
		m.mu.Unlock()
		m.start()
	}
}

// start starts the program, unless it runs or a fault holds it.
func (m *machine) start() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current != nil || m.holds > 0 {
		return
	}
	ctx, stop := context.WithCancelCause(context.Background())
	in := &instance{name: fmt.Sprintf("%s.%d", m.name, m.world.processes.Add(1)), host: m.world.network.Boot(m.ip), stop: stop}
	in.Skew, in.began = &m.skew, m.world.Env.History.Now()
	in.SetLoads(m.loads...)
	m.current = in
	program, returned := m.boot(in), make(chan struct{})
	in.Go(func() {
		defer close(returned)
		program(ctx)
	})
	m.world.running.Add(1)
	go func() { // outside the process, so that no pause holds it up
		defer m.world.running.Add(-1)
		<-returned
		if !in.killed.Load() && m.ended(in) {
			m.start()
		}
	}()
}

// process returns the current process, or nil.
func (m *machine) process() *instance {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current
}

// end ends a process at once, if it is the current one.
//
// Goroutines cannot be ended from outside. They lose the network and the disk instead, so that
// nothing that they do has an effect, and are then asked to stop.
func (m *machine) end(in *instance, powerCut bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if in == nil || in != m.current {
		return false
	}
	m.current = nil
	in.killed.Store(true)
	if powerCut {
		in.host.PowerOff()
	} else {
		in.host.Kill()
	}
	if in.detach != nil {
		in.detach(powerCut)
	}
	in.SetLoads()
	in.Resume()
	in.stop(server.ErrClusterStops)
	return true
}

// terminate asks the current process to stop, as SIGTERM does.
func (m *machine) terminate() bool {
	in := m.process()
	if in != nil {
		in.asked.Store(true)
		in.stop(nil)
	}
	return in != nil
}

// addLoad slows the machine down until heal is called.
func (m *machine) addLoad(l process.Load) (heal func()) {
	change := func(f func([]process.Load) []process.Load) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.loads = f(slices.Clone(m.loads)); m.current != nil {
			m.current.SetLoads(m.loads...)
		}
	}
	change(func(loads []process.Load) []process.Load { return append(loads, l) })
	return func() {
		change(func(loads []process.Load) []process.Load {
			return slices.DeleteFunc(loads, func(other process.Load) bool { return other == l })
		})
	}
}
