package bubble

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
	"weak"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server"
	"balsa/server/config"
	"balsa/server/platform"
	"balsa/server/platform/store"
	"balsa/test/internal/check"
	"balsa/test/sim/internal/disk"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

const kafkaPort, peerPort, adminPort, sqsPort, amqpPort = 9092, 9192, 9292, 9324, 5672

// restartDelay is how long a node stays down after it has ended with an error, as under systemd.
const restartDelay = time.Second

// node is a machine that runs a broker.
type node struct {
	machine
	id    int32
	disk  *disk.Disk
	harm  harm
	joins atomic.Bool // it is started with --join
	// astray is set while the node has a wrong data directory, and waits while a lost one needs consent.
	astray, waits atomic.Bool
	boots         atomic.Int32 // of the machine, after the first
	serving       atomic.Pointer[broker]

	slipped atomic.Pointer[plan.StepKind] // see slip; may be nil

	replaced atomic.Pointer[node]      // the machine before the last lost disk; may be nil
	image    atomic.Pointer[disk.Disk] // of plan.TakeImage; may be nil
}

// broker is a process of a node.
type broker struct {
	*instance
	mount   *disk.Mount
	server  atomic.Pointer[server.Server] // nil while it opens
	stopped atomic.Bool                   // it has ended without an error
	err     error                         // with which it has ended
}

func nodeIP(id int32) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(id)}) }

func address(id int32, port uint16) string { return netip.AddrPortFrom(nodeIP(id), port).String() }

func peerAddress(id int32) string { return address(id, peerPort) }

func (n *node) addresses() work.Node {
	return work.Node{
		ID: n.id, Kafka: address(n.id, kafkaPort), SQS: address(n.id, sqsPort), AMQP: address(n.id, amqpPort),
		Admin: address(n.id, adminPort),
	}
}

func (w *World) newNode(id int32) *node {
	s := w.plan.Settings
	n := &node{id: id, disk: disk.New(disk.Config{Dir: filepath.Join(w.dir.Disks(), w.name, fmt.Sprint("node", id)), Size: s.DiskSize, Fsync: s.Fsync, Read: s.Read, CopyOnWrite: s.CopyOnWrite})}
	n.world, n.name, n.ip, n.machine.boot, n.machine.ended = w, fmt.Sprint("node", id), nodeIP(id), n.boot, n.ended
	n.joins.Store(int(id) > w.plan.Founders())
	return n
}

func (n *node) config(dir string) config.Config {
	c, at := work.BrokerConfig(n.world.plan, n.id), n.addresses()
	c.DataDir, c.Listen, c.SQSListen, c.AdminListen = dir, at.Kafka, at.SQS, at.Admin
	if n.world.plan.HasAMQP() {
		c.AMQPListen = at.AMQP
	}
	if n.world.archive != nil {
		c.ArchiveLocation = n.world.archive.location
	}
	var others []string
	for id := range int32(n.world.plan.Founders()) {
		c.Peers = append(c.Peers, config.Peer{ID: id + 1, Address: peerAddress(id + 1)})
	}
	for id := range int32(n.world.plan.Nodes) {
		// While a cluster grows, its nodes name only the founder, as in docs/cluster.md. Later the
		// founder may be gone.
		if id+1 != n.id && (id == 0 || int(n.id) > n.world.plan.Nodes || n.harm.lostData.Load()) {
			others = append(others, peerAddress(id+1))
		}
	}
	if int(n.id) > n.world.plan.Founders() || n.world.plan.Grown {
		c.Peers, c.PeerListen = nil, peerAddress(n.id)
	}
	if n.astray.Load() { // see goAstray
		c.Listen, c.SQSListen, c.AMQPListen = address(n.id, strayPort), "", ""
	}
	if n.joins.Load() {
		c.Join = strings.Join(others, ",")
	}
	n.applySlips(&c)
	return c
}

func (n *node) boot(in *instance) func(context.Context) {
	w, b := n.world, &broker{instance: in}
	var err error
	b.mount, err = n.disk.Mount(func(op vfs.Op) { w.moments.onDisk(n, b, op) })
	w.must(err)
	in.detach = func(powerCut bool) {
		n.serving.Store(nil)
		w.whileStill(func() {
			switch {
			case powerCut:
				n.boots.Add(1)
				w.must(b.mount.PowerOff(w.plan.Seed))
			case b.stopped.Load():
				b.mount.Unmount()
			default:
				w.must(b.mount.Kill())
			}
		})
	}
	n.serving.Store(b)
	on := platform.Platform{FS: b.mount, DiskUsage: b.mount.Usage, Listen: in.host.Listen, Dial: in.host.DialContext}
	if w.archive != nil {
		on.Archive = func(string) store.Backend { return w.archive.connect(n, in) }
	}
	if w.archive != nil && w.plan.Archive.KnowsBoot {
		on.Instance = func(string) string { return fmt.Sprint(w.name, "/", n.name, "/", n.boots.Load()) }
	}
	logger := slog.New(newLogHandler(n, in))
	return func(ctx context.Context) {
		c := n.config(b.mount.Dir)
		var err error
		for again := true; again; again = errors.Is(err, server.ErrSettingsChanged) && ctx.Err() == nil {
			var s *server.Server
			if s, err = server.NewOn(on, c, logger); err == nil {
				w.watchMemory(weak.Make(s))
				b.server.Store(s)
				err = s.Run(ctx)
				b.server.Store(nil)
			}
		}
		b.err = err
		b.stopped.Store(err == nil)
	}
}

// ended handles a broker that has ended by itself, or after SIGTERM.
func (n *node) ended(in *instance) bool {
	w, b := n.world, n.serving.Load()
	if b == nil || b.instance != in {
		return false // it was killed just now
	}
	w.Note("%s has ended: %v", in.name, b.err)
	switch diskFaults := w.hasDiskFaults(); {
	case n.astray.Load(), n.waits.Load() && !errors.Is(b.err, raft.ErrForgot): // it may refuse its directory
	case n.hasSlipped(plan.InvalidSettings), errors.Is(b.err, server.ErrSettingsChanged):
	case errors.Is(b.err, raft.ErrForgot) && n.harm.lostData.Load():
		w.Cover("rollback", "noticed")
	case errors.Is(b.err, raft.ErrForgot), !in.asked.Load() && !diskFaults:
		w.Violate(check.Crash, "%s has ended by itself: %v", in.name, b.err)
	case b.err != nil && !diskFaults:
		w.Violate(check.Crash, "%s has stopped with an error: %v", in.name, b.err)
	case b.err == nil && b.mount.OpenFiles() > 0:
		w.Violate(check.Leak, "%s has stopped with %d open files", in.name, b.mount.OpenFiles())
	}
	if !in.asked.Load() {
		defer time.AfterFunc(restartDelay, n.hold())
	}
	return n.end(in, false)
}

// server returns the broker that runs on the node's own data, or nil.
func (n *node) server() *server.Server {
	if b := n.serving.Load(); b != nil && !n.astray.Load() {
		return b.server.Load()
	}
	return nil
}

// ready reports whether the broker serves clients.
func (b *broker) ready() bool {
	s := b.server.Load()
	if s == nil {
		return false
	}
	select {
	case <-s.Ready():
		return true
	default:
		return false
	}
}
