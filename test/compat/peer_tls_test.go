//go:build compat

package compat

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/raft"
	"balsa/server/auth/clusterca"
	"balsa/test/fixture"
	"balsa/test/harness"
	"balsa/test/internal/numbered"
)

// TestPeerTLS changes a running cluster of the last release to TLS between its brokers, as
// docs/security.md describes it, and back. Producers write meanwhile, and no record may be lost.
func TestPeerTLS(t *testing.T) {
	const topic, partitions = "tls", 6
	binary := current(t)
	withLastRelease(t, func(t *testing.T, r release) {
		f := fixture.New(t, fixture.Options{Name: "peer-tls"})
		f.Use("", harness.Options{Nodes: 3, Binary: r.binary, Flags: []string{"--log-level", "info"}})
		f.CreateTopic(topic, partitions, 3)
		load, err := numbered.StartLoad(f.Context(), numbered.LoadConfig{
			Brokers: f.Brokers, Topic: topic, Partitions: partitions, Producers: 2, Rate: 500, MaxFiller: 1000,
		})
		f.Must(err)
		f.Cleanup(load.Close)

		released := map[int32][]string{}
		certificates := issue(f)
		for _, mode := range []string{"optional", "required", "optional", "off"} {
			for _, node := range f.Cluster.Nodes {
				if released[node.ID] == nil {
					released[node.ID] = node.Argv[1:]
				}
				f.Must(node.Stop(timeout))
				node.Argv = append([]string{binary}, released[node.ID]...)
				if mode != "off" {
					own := certificates + "/" + node.Name + ".pem"
					node.Argv = append(node.Argv, "--peer-tls", mode, "--peer-tls-cert", own, "--peer-tls-key", own, "--peer-tls-ca", certificates+"/ca.pem")
				}
				f.Must(f.Cluster.Restore(f.Within(timeout), node))
				_, err := load.Wait(f.Within(timeout), load.Fault()) // every partition takes writes
				f.Must(err)
				checkPlain(f, node, mode == "required")
			}
		}
		f.Must(load.Stop(f.Within(timeout)))
		checker := load.Checker()
		f.Must(f.Read(f.Within(timeout), topic,
			func(r *kgo.Record) { checker.Add(r.Partition, numbered.Stored{Offset: r.Offset, Value: r.Value}) }))
		report := checker.Finish()
		f.Must(report.Err())
		f.Logf("%d records were acknowledged, none was lost", report.Acknowledged)
	})
}

// issue writes a certificate for each node, and the authority's.
func issue(f *fixture.Fixture) string {
	f.Helper()
	authority, err := clusterca.New(time.Now())
	f.Must(err)
	f.Must(os.WriteFile(filepath.Join(f.Dir, "ca.pem"), authority.Certificate(), 0o600))
	for _, n := range f.Cluster.Nodes {
		text, err := authority.Issue(clusterca.Node{ID: n.ID, Hosts: []string{"127.0.0.1"}}, time.Now())
		f.Must(err)
		f.Must(os.WriteFile(filepath.Join(f.Dir, n.Name+".pem"), text, 0o600))
	}
	return f.Dir
}

// checkPlain calls a node without TLS, as if it were another node.
func checkPlain(f *fixture.Fixture, n *harness.Node, refused bool) {
	f.Helper()
	_, peers, _ := strings.Cut(strings.Join(n.Argv, " "), "--peers ")
	_, address, _ := strings.Cut(strings.Split(strings.Fields(peers)[0], ",")[n.ID-1], "@")
	nc, err := net.Dial("tcp", address)
	f.Must(err)
	defer nc.Close()
	ctx, cancel := context.WithTimeout(f.Context(), timeout)
	defer cancel()
	_, _, err = raft.Introduce(ctx, nc, 9, 12, []byte(`{"version":1,"node":9,"ask":true}`))
	if (err != nil) != refused || refused && !strings.Contains(err.Error(), "not encrypted") {
		f.Errorf("%s: without TLS: %v; refused: want %t", n.Name, err, refused)
	}
}
