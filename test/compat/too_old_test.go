//go:build compat

package compat

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/fixture"
	"balsa/test/harness"
)

// tooOld is the latest release whose hello a node refuses.
const tooOld = "0.4"

const remedy = "stop all nodes and upgrade them together"

// mistake is a cluster of three nodes with a topic, into which an operator mixes another version.
type mistake struct {
	*fixture.Fixture
	written int
}

func newMistake(t *testing.T, binary string) *mistake {
	m := &mistake{Fixture: fixture.New(t, fixture.Options{Name: "too-old"})}
	m.Use("", harness.Options{Nodes: 3, Binary: binary, Flags: []string{"--log-level", "warn"}})
	m.CreateTopic("kept", 3, 3)
	m.write(m.Brokers...)
	return m
}

// write stores a record in each partition.
func (m *mistake) write(brokers ...string) {
	m.Helper()
	client := m.NewClient(brokers, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	for p := range int32(3) {
		m.Must(client.ProduceSync(m.Within(timeout), &kgo.Record{Topic: "kept", Partition: p}).FirstErr())
		m.written++
	}
}

// checkWhole requires that all nodes are in sync, and that no record is lost.
func (m *mistake) checkWhole(binary string) {
	m.Helper()
	run(m.T, "", binary, "cluster", "status", "--wait", timeout.String(), "--nodes", fmt.Sprint(len(m.Cluster.Nodes)),
		"--brokers", m.Brokers[0])
	m.write(m.Brokers...)
	read := 0
	m.Must(m.Read(m.Within(timeout), "kept", func(*kgo.Record) { read++ }))
	if read != m.written {
		m.Errorf("read %d of %d records", read, m.written)
	}
}

// awaitRemedy waits until a node has logged the remedy, and returns how often it has.
func (m *mistake) awaitRemedy(n *harness.Node) (lines int) {
	m.Helper()
	m.Eventually(n.Name+" logs the remedy", timeout, func(context.Context) error {
		text := n.LastLines(10000)
		if lines = strings.Count(text, remedy); lines == 0 {
			return errors.New(text)
		}
		return nil
	})
	return lines
}

// One node of a running cluster skips a release. The others go on without it. Then the
// operator takes either way out of docs/upgrade.md.
func TestOneNodeSkipsARelease(t *testing.T) {
	t.Parallel()
	for _, goesBack := range []bool{true, false} {
		t.Run(fmt.Sprint("goes back=", goesBack), func(t *testing.T) {
			old, binary := build(t, tooOld).binary, current(t)
			m := newMistake(t, old)
			hasty := m.Cluster.Nodes[2]
			stop(m.Fixture, hasty)
			hasty.Argv[0] = binary
			m.Must(hasty.Start())
			for _, n := range m.Cluster.Nodes {
				m.awaitRemedy(n)
			}
			m.write(m.Brokers[:2]...)
			// A line for each of two peers and each direction, once a minute. Nodes dial twice a second.
			if lines := m.awaitRemedy(hasty); lines > 8 || !hasty.Running() {
				t.Errorf("running: %t; the remedy is in %d lines:\n%s", hasty.Running(), lines, hasty.LastLines(50))
			}
			if goesBack {
				replace(m.Fixture, hasty, old)
				m.checkWhole(old)
			}
			replaceAll(m.Fixture, binary)
			m.checkWhole(binary)
		})
	}
}

// The hello of 0.5 is that of 0.6, so only the upgraded node can name the remedy.
func TestOneNodeSkipsTheLastRelease(t *testing.T) {
	t.Parallel()
	old, binary := build(t, "0.5").binary, current(t)
	m := newMistake(t, old)
	hasty := m.Cluster.Nodes[2]
	stop(m.Fixture, hasty)
	hasty.Argv[0] = binary
	m.Must(hasty.Start())
	m.awaitRemedy(hasty)
	m.write(m.Brokers[:2]...)
	replace(m.Fixture, hasty, old)
	m.checkWhole(old)
	replaceAll(m.Fixture, binary)
	m.checkWhole(binary)
}

// A node cannot join a cluster across a skipped release. It leaves no trace there, and joins once it
// has the cluster's version.
func TestJoinAcrossTwoReleases(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"old joiner", "old cluster"} {
		t.Run(name, func(t *testing.T) {
			cluster, joiner := current(t), build(t, tooOld).binary
			if name == "old cluster" {
				cluster, joiner = joiner, cluster
			}
			m := newMistake(t, cluster)
			n, err := m.Cluster.Join()
			m.Must(err)
			n.Argv[0] = joiner
			m.Must(n.Start())
			m.awaitRemedy(n)
			m.awaitRemedy(m.Cluster.Nodes[0])
			m.write(m.Brokers...)
			status := run(t, "", cluster, "cluster", "status", "--wait", timeout.String(), "--brokers", m.Brokers[0])
			if strings.Contains(status, n.Address) {
				t.Errorf("the cluster lists the refused node:\n%s", status)
			}
			replace(m.Fixture, n, cluster)
			m.checkWhole(cluster)
		})
	}
}
