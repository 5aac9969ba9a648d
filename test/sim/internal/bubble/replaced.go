package bubble

import (
	"fmt"
	"time"

	"balsa/test/internal/check"
	"balsa/test/sim/internal/disk"
	"balsa/test/sim/internal/plan"
)

// keepOldMachine saves a node's machine before its disk is replaced. No process may use the disk.
func (w *World) keepOldMachine(n *node) {
	old := w.newNode(n.id)
	old.name, old.disk, old.machine.ended = fmt.Sprint("old", n.id), n.copyDisk("old"), old.endedAsReplaced
	old.joins.Store(false) // with --join it would take the place of its replacement back
	n.replaced.Store(old)
}

// copyDisk returns a copy of a node's disk, which must not change meanwhile.
func (n *node) copyDisk(name string) *disk.Disk {
	config := n.disk.Config
	config.Dir += fmt.Sprint("-", name, n.boots.Load())
	copied := disk.New(config)
	n.world.must(n.disk.CopyTo(copied))
	return copied
}

// comeBack prepares the start of a node whose disk was wiped by a plan.LoseDisk. consent returns when the operator
// has allowed its rebuild.
func (n *node) comeBack(s plan.Step) (consent func()) {
	image := n.image.Load()
	fromImage := s.Value == plan.FromImage && image != nil
	if fromImage {
		n.world.must(image.CopyTo(n.disk))
	} else if s.Value != plan.WithoutJoin || n.world.plan.Grown { // the founder of a grown cluster knows no peers
		n.joins.Store(true)
		return func() {}
	}
	n.waits.Store(true)
	return func() {
		defer n.waits.Store(false)
		if time.Sleep(plan.ConsentDelay); fromImage {
			n.world.recoverRefused(n)
			return
		}
		n.restartWith(func() { n.joins.Store(true) })
	}
}

// bootOldMachine kills a node, and starts the machine that it has replaced at the same address. It
// does nothing before the node serves, because until then the old machine may rightly go on.
func (w *World) bootOldMachine(n *node) healer {
	old, b := n.replaced.Load(), n.serving.Load()
	if old == nil || b == nil || !b.ready() {
		return then(false)
	}
	release := n.hold()
	n.end(n.process(), false)
	old.start()
	return then(true, func() { old.end(old.process(), false) }, release)
}

// endedAsReplaced handles the end of an old machine's broker, which should have waited.
func (n *node) endedAsReplaced(in *instance) bool {
	if b := n.serving.Load(); b != nil && b.instance == in {
		n.world.Violate(check.Crash, "%s has ended by itself: %v", in.name, b.err)
		n.end(in, false)
	}
	return false
}
