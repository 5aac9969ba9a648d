package bubble

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"time"

	"balsa/raft"
	"balsa/test/internal/check"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// strayPort is the Kafka port of a node with a wrong data directory.
const strayPort = 19092

// goAstray restarts a node on an empty or older directory. The healer restarts it on its own.
//
// Nodes that are all wrong cannot know it, and form a cluster of their own. Records that clients wrote there
// would really be lost. So these nodes listen on another port, which clients learn only from the real cluster.
func (n *node) goAstray(kind plan.StepKind) healer {
	image := n.image.Load()
	if kind == plan.OlderDirectory && image == nil {
		return then(false)
	}
	var bringBack func()
	n.restartWith(func() {
		n.astray.Store(true)
		if bringBack = n.disk.SetAside(); kind == plan.OlderDirectory {
			n.world.must(image.CopyTo(n.disk))
		}
	})
	return then(true, func() {
		n.restartWith(func() {
			bringBack()
			n.astray.Store(false)
		})
	})
}

// emptyMetadata restarts a node with an empty metadata file. The healer puts the content back, unless the other
// nodes have rebuilt the file.
func (n *node) emptyMetadata() healer {
	path := func() string { return n.disk.RealPath("metadata", raft.MetadataFile) }
	var content []byte
	n.restartWith(func() {
		var err error
		content, err = os.ReadFile(path())
		n.world.must(errors.Join(err, os.Truncate(path(), 0)))
	})
	return then(true, func() {
		n.restartWith(func() {
			if info, err := os.Stat(path()); err != nil || info.Size() == 0 {
				n.world.must(os.WriteFile(path(), content, 0o600))
			}
		})
	})
}

// restartWith kills a node, and calls change before it starts again.
func (n *node) restartWith(change func()) {
	defer n.hold()()
	n.end(n.process(), false)
	change()
}

// revertInTurn stops all nodes, takes snapshots, and lets the cluster go on. Then it reverts one node after
// another. The cluster must return by itself with all records. It reports whether it has.
func (w *World) revertInTurn(ctx context.Context) bool {
	if w.plan.RevertGap == 0 {
		return true
	}
	return w.Afterwards(ctx, check.Stuck, func(c *work.Client) error {
		release, err := w.stopNodes()
		if err != nil {
			return err
		}
		nodes, taken := w.memberNodes(), w.Env.History.Now()
		for _, n := range nodes {
			n.image.Store(n.copyDisk("snapshot"))
		}
		release()
		if err := w.AwaitHealth(c); err != nil {
			return err
		}
		time.Sleep(3 * time.Second) // the nodes exchange their stamps
		for _, i := range rand.Perm(len(nodes)) {
			n := nodes[i]
			w.Note("node %d is reverted", n.id)
			n.restartWith(func() {
				n.disk.Wipe()
				w.must(n.image.Load().CopyTo(n.disk))
			})
			time.Sleep(w.plan.RevertGap)
		}
		w.Cover("rollback", "of all nodes in turn")
		loss := check.Loss{At: taken, Safe: taken, Even: true, Restored: w.Env.History.Now()}
		loss.Untouched = func(string, int32) bool { return true }
		return w.CheckRestored(c, loss, w.plan.Work)
	})
}
