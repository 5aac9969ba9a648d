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
