//go:build compat

package compat

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/fixture"
	"balsa/test/harness"
)

// A node loses its disk during an upgrade. It has another version than the leaders that rebuild it.
func TestRebuildDuringUpgrade(t *testing.T) {
	withLastRelease(t, func(t *testing.T, r release) {
		binary := current(t)
		t.Run("old leaders", func(t *testing.T) { rebuild(t, r, r.binary, binary) })
		t.Run("old joiner", func(t *testing.T) { rebuild(t, r, binary, r.binary) })
	})
}

// rebuild starts three nodes of a release. Two go on as leaders, and the third loses its disk.
func rebuild(t *testing.T, r release, leaders, joiner string) {
	const topic = "rebuilt"
	f := fixture.New(t, fixture.Options{Name: "rebuild"})
	f.Use("", harness.Options{Nodes: 3, Binary: r.binary})
	f.CreateTopic(topic, 3, 3)
	write := func() {
		record := &kgo.Record{Topic: topic, Value: []byte("v")}
		f.Must(f.NewClient(f.Brokers).ProduceSync(f.Within(timeout), record).FirstErr())
	}
	write()
	nodes := f.Cluster.Nodes
	if leaders != r.binary {
		replace(f, nodes[0], leaders)
		replace(f, nodes[1], leaders)
	}
	lost, seeds := nodes[2], f.Cluster.Seeds()
	f.Must(lost.Kill())
	f.Must(os.Rename(lost.DataDir, lost.DataDir+"-old"))
	lost.Argv[0] = joiner
	lost.Argv = append(lost.Argv, "--join", seeds[:strings.LastIndex(seeds, ",")])
	f.Must(f.Cluster.Restore(f.Within(timeout), lost))
	run(t, "", leaders, "cluster", "status", "--wait", timeout.String(), "--nodes", "3", "--brokers", nodes[0].Address)
	f.Must(nodes[0].Kill()) // a majority now needs the rebuilt node
	write()
	if joiner != r.binary {
		returnOldMachine(f, r, lost, joiner)
	}
}

// returnOldMachine finishes the upgrade. Then the replaced disk returns, first with its release, and
// then upgraded.
func returnOldMachine(f *fixture.Fixture, r release, lost *harness.Node, binary string) {
	nodes := f.Cluster.Nodes
	nodes[0].Argv[0] = binary
	f.Must(f.Cluster.Restore(f.Within(timeout), nodes[0]))
	replace(f, nodes[1], binary)
	f.Must(lost.Kill())
	f.Must(os.RemoveAll(lost.DataDir))
	f.Must(os.Rename(lost.DataDir+"-old", lost.DataDir))
	awaitLine := func(n *harness.Node, text string, times int) {
		f.Eventually(n.Name+" logs "+text, timeout, func(context.Context) error {
			if lines := n.LastLines(10000); strings.Count(lines, text) < times {
				return errors.New(n.LastLines(50))
			}
			return nil
		})
	}
	const refused = "To go on with this directory instead"
	lost.Argv = slices.Concat([]string{r.binary}, lost.Argv[1:len(lost.Argv)-2]) // it had no --join
	f.Must(lost.Start())
	awaitLine(nodes[0], "node 3: its data directory was replaced by another", 1)
	awaitLine(lost, refused, 1)
	f.Must(lost.Kill())
	before := strings.Count(lost.LastLines(10000), refused)
	lost.Argv[0] = binary
	f.Must(lost.Start())
	awaitLine(lost, refused, before+1)
}
