// Package bubble runs a plan in a synctest bubble. The brokers are whole and unchanged. Their
// network, their disks and their clocks are simulated.
package bubble

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"
	"weak"

	"balsa/server"
	"balsa/server/metadata"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/disk"
	"balsa/test/sim/internal/network"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// World is the machines of one run. It implements director.Cluster.
type World struct {
	*director.Director
	name    string
	plan    *plan.Plan
	dir     director.Dir
	out     io.Writer
	network *network.Network
	moments moments
	archive *archive // nil: the plan has none
	// sourceDisk is that of the cluster which a mirror copies. Restored clusters share it with the first.
	sourceDisk *disk.Disk
	// hindrance counts the steps for which hinders holds.
	hindrance harm

	processes atomic.Int64 // that were started
	running   atomic.Int64 // programs that have not returned, also killed ones
	still     sync.Mutex   // see whileStill

	mu      sync.Mutex // guards the fields below
	nodes   []*node    // also removed ones
	members []*node    // replaced as a whole
	clients map[string][]*machine
	servers []weak.Pointer[server.Server]
}

// New returns the machines for the plan of env. Call it in a bubble. out gets the logs of the
// nodes.
func New(env *work.Env, dir director.Dir, out io.Writer) *World {
	env.History = history.New()
	w := newWorld(env, dir, out, "first")
	w.sourceDisk = w.newSourceDisk()
	return w
}

// newWorld returns a cluster. Its name sets its disks and its archive apart from those of another.
func newWorld(env *work.Env, dir director.Dir, out io.Writer, name string) *World {
	w := &World{name: name, plan: env.Plan, dir: dir, out: out, network: network.New(env.Plan.Settings.Latency), clients: map[string][]*machine{}}
	env.Cluster, env.StartSource = w, w.startSource
	w.Director = &director.Director{Env: env, Cluster: w}
	if w.plan.Archive != nil {
		w.archive = newArchive(w)
	}
	for id := range int32(w.plan.Nodes) {
		w.nodes = append(w.nodes, w.newNode(id+1))
	}
	w.members = slices.Clone(w.nodes)
	w.keepDistance()
	return w
}

// Run runs the plan, and stops all machines. After a violation, goroutines may be left.
func (w *World) Run(ctx context.Context) director.Result {
	for _, n := range w.memberNodes() {
		if w.plan.Inherits() {
			w.must(n.disk.Load(filepath.Join(w.dir.OldData(), fmt.Sprint(n.id))))
		}
		n.start()
	}
	watching, stop := context.WithCancel(ctx)
	go w.watch(watching)
	lose := w.planLoss()
	takeImages, stopListening := w.planImages(), func() {}
	if w.archive != nil {
		stopListening = w.archive.listen(ctx)
	}
	healed := w.Director.Run(ctx)
	lost := lose()
	stop()
	took := w.Env.History.Now()
	if w.archive != nil {
		healed = healed && w.haveAccident(ctx, takeImages)
		stopListening()
		w.finishArchive(ctx, healed, lost, takeImages)
	} else if healed = healed && w.revertInTurn(ctx); healed {
		w.inspect()
	}
	if healed && w.plan.RecoverAt > 0 {
		w.recoverImages(ctx, takeImages())
	} else if healed {
		w.compareWithSingle(ctx)
	}
	result := w.Result()
	result.Duration = took
	return result
}

// finishArchive stops a cluster that has an archive, and uses its backup.
func (w *World) finishArchive(ctx context.Context, healed bool, lost *remains, takeImages func() *images) {
	last := w.archive.storeNow()
	if healed = healed && w.restoreTopic(ctx) && w.archive.awaitOrder(ctx); healed {
		w.inspect()
	}
	if !w.plan.HasBackup() || !w.archive.checkReports(ctx, last) || !healed || len(w.Result().Violations) > 0 {
		return
	}
	switch {
	case !w.plan.HasAccident(plan.Rollback):
		w.restoreCluster(ctx, lost)
	case w.plan.Archive.Accident.Killed:
		w.rollBack(ctx, takeImages(), last)
	default:
		w.rollBack(ctx, takeImages(), w.archive.storeNow())
	}
}

// must ends the run if the simulation itself fails, for example without space for its files.
func (w *World) must(err error) {
	if err != nil {
		panic(fmt.Errorf("the simulation cannot go on: %w", err))
	}
}

// whileStill calls f while all other goroutines wait.
func (w *World) whileStill(f func()) {
	w.still.Lock()
	defer w.still.Unlock()
	synctest.Wait()
	f()
}

// Note implements director.Cluster.
func (w *World) Note(format string, args ...any) {
	w.writeLine("plan", fmt.Sprintf(format, args...)+"\n")
}

func (w *World) writeLine(who, line string) {
	fmt.Fprintf(w.out, "%10.6f %-8s %s", w.Env.History.Now().Seconds(), who, line)
}

func (w *World) memberNodes() []*node {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.members
}

func (w *World) allNodes() []*node {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.nodes
}

func (w *World) node(id int32) *node { return w.allNodes()[id-1] }

// Nodes implements work.Cluster.
func (w *World) Nodes() (nodes []work.Node) {
	for _, n := range w.memberNodes() {
		nodes = append(nodes, n.addresses())
	}
	return nodes
}

// AddNode implements director.Cluster.
func (w *World) AddNode() error {
	w.mu.Lock()
	n := w.newNode(int32(len(w.nodes) + 1))
	w.nodes, w.members = append(w.nodes, n), append(slices.Clone(w.members), n)
	w.mu.Unlock()
	n.start()
	return nil
}

// RemoveNode implements director.Cluster.
func (w *World) RemoveNode(id int32) {
	n := w.node(id)
	w.mu.Lock()
	w.members = slices.DeleteFunc(slices.Clone(w.members), func(m *node) bool { return m == n })
	w.mu.Unlock()
	n.hold()
	n.terminate()
}

// newest returns the broker with the newest metadata, or nil if none runs.
func (w *World) newest() (newest *server.Server) {
	for _, n := range w.memberNodes() {
		if s := n.server(); s != nil && (newest == nil || s.Image().Version > newest.Image().Version) {
			newest = s
		}
	}
	return newest
}

// topic returns the newest metadata of a topic, or nil.
func (w *World) topic(name string) *metadata.Topic {
	if s := w.newest(); s != nil {
		return s.Image().Topic(name)
	}
	return nil
}

// Replicas implements director.Cluster.
func (w *World) Replicas(name string, partition int32) (replicas []int32) {
	topic := w.topic(name)
	if topic == nil {
		return nil
	}
	for _, id := range topic.Partitions[partition].Replicas {
		if s := w.node(int32(id)).server(); s != nil && s.Leader(topic.ID, partition).Leader == id {
			replicas = slices.Insert(replicas, 0, int32(id))
		} else {
			replicas = append(replicas, int32(id))
		}
	}
	return replicas
}

// RunClient implements work.Cluster.
func (w *World) RunClient(ctx context.Context, name, topic string, p work.Program) {
	done := make(chan struct{})
	m := &machine{world: w, name: name}
	m.boot = func(in *instance) func(context.Context) {
		return func(own context.Context) {
			defer context.AfterFunc(ctx, func() { in.stop(nil) })()
			p(own, in.name, in.host.DialContext)
		}
	}
	m.ended = func(in *instance) bool {
		m.hold()
		m.end(in, false)
		close(done)
		return false
	}
	w.mu.Lock()
	w.clients[topic] = append(w.clients[topic], m)
	number := 0
	for _, machines := range w.clients {
		number += len(machines)
	}
	m.ip = netip.AddrFrom4([4]byte{10, 1, byte(number >> 8), byte(number)})
	w.mu.Unlock()
	m.start()
	<-done
}

// eventually waits for at most work.Timeout until done holds, and reports whether it does.
func eventually(done func() bool) bool { return eventuallyWithin(work.Timeout, done) }

// eventuallyWithin is eventually with another limit.
func eventuallyWithin(limit time.Duration, done func() bool) bool {
	for began := time.Now(); !done(); time.Sleep(250 * time.Millisecond) {
		if time.Since(began) > limit {
			return false
		}
	}
	return true
}
