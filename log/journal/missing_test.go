package journal

import (
	"testing"

	"balsa/log/vfs"
)

// failLog lets the log fail after the journal could not take its bytes.
func (n *node) failLog() {
	n.broken.Store(true)
	if taken, err := n.write("never acknowledged"); !taken || err == nil {
		n.t.Fatalf("taken: %v, error: %v", taken, err)
	}
	n.w.Close(false)
}

func TestLogOpensIfTheJournalWasNeverCreated(t *testing.T) {
	n := newNode(t)
	defer n.j.Close()
	n.fs.Inject(vfs.Fail(vfs.OpMkdir))
	n.failLog()
	n.fs.SetRule(nil)
	_, err := n.j.Writer("data/a", n.flush)
	must(t, err)
}

// The journal may have had the only durable copy.
func TestLogStaysClosedIfTheJournalWasLost(t *testing.T) {
	n := newNode(t)
	defer n.j.Close()
	n.mustWrite("acknowledged")
	n.w.Close(false)
	must(t, n.mem.RemoveAll(n.j.dir))
	if _, err := n.j.Writer("data/a", n.flush); err == nil {
		t.Error("the log opens")
	}
}

// After a power cut the node starts while the log's directory is away.
func TestBytesWaitForALogThatIsAway(t *testing.T) {
	n := newNode(t)
	defer n.j.Close()
	n.mustWrite("acknowledged")
	disk := n.lost()
	must(t, disk.Rename("data/a", "away"))
	c := small(disk)
	c.Logs = &Logs{Needed: func(dir string) bool { return dir == "a" }}
	j, err := Open(c)
	must(t, err)
	defer j.Close()
	must(t, disk.Rename("away", "data/a"))
	_, err = j.Writer("data/a", n.flush)
	must(t, err)
	n.sameAs(disk)
}
