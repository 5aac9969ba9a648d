package server

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"balsa/raft"
	"balsa/server/config"
	"balsa/server/control/membership"
	"balsa/server/partition"
)

// runOnce starts a single node in dir, waits until it serves, and stops it.
func runOnce(t *testing.T, dir string, node int32) error {
	t.Helper()
	c := config.Default()
	c.NodeID, c.DataDir, c.Listen = node, dir, "127.0.0.1:0"
	s, err := New(c, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	select {
	case <-s.Ready():
	case err := <-done:
		cancel()
		return err
	}
	cancel()
	return <-done
}

func TestDataDirectoryOfAnotherNodeIsRefused(t *testing.T) {
	dir := t.TempDir()
	if err := runOnce(t, dir, 1); err != nil {
		t.Fatal(err)
	}
	err := runOnce(t, dir, 2)
	if err == nil || !strings.Contains(err.Error(), "belongs to node 1") || !strings.Contains(err.Error(), "--node-id 1") {
		t.Errorf("node 2 in node 1's directory: %v", err)
	}
	// Node 1 of the cluster is another machine, so that id would be wrong.
	c := config.Default()
	c.NodeID, c.DataDir, c.Listen = 2, dir, "127.0.0.1:0"
	c.Peers = []config.Peer{{ID: 1, Address: "127.0.0.1:1"}, {ID: 2, Address: "127.0.0.1:2"}, {ID: 3, Address: "127.0.0.1:3"}}
	_, err = New(c, slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), "move the directory away") || strings.Contains(err.Error(), "--node-id 1") {
		t.Errorf("node 2 of a cluster in the directory of a single node: %v", err)
	}
	if err := runOnce(t, dir, 1); err != nil {
		t.Errorf("its own node: %v", err)
	}
}

// TestDataDirectoryKnowsItsCluster: a directory of an early version gets the cluster's id at its
// next start.
func TestDataDirectoryKnowsItsCluster(t *testing.T) {
	dir := t.TempDir()
	if err := runOnce(t, dir, 1); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "node.json")
	identity := func() string {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	first := identity()
	if !strings.Contains(first, `"cluster_id":"`) {
		t.Fatal("the cluster's id is not in the data directory")
	}
	if err := os.WriteFile(file, []byte(`{"version":1,"node_id":1}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := runOnce(t, dir, 1); err != nil {
		t.Fatal(err)
	}
	if again := identity(); again != first {
		t.Errorf("after an early version: %+v, want %+v", again, first)
	}
}

// If the metadata is lost, the broker must not take its logs for deleted partitions and remove
// them.
func TestIncompleteDataDirectoryIsRefused(t *testing.T) {
	for _, lost := range []string{membership.MetadataDir, raft.StableFile} {
		t.Run(lost, func(t *testing.T) {
			dir := t.TempDir()
			if err := runOnce(t, dir, 1); err != nil {
				t.Fatal(err)
			}
			logs, err := os.ReadDir(filepath.Join(dir, partition.LogsDir))
			if err != nil || len(logs) == 0 {
				t.Fatalf("no logs to lose: %v", err)
			}
			if err := os.RemoveAll(filepath.Join(dir, lost)); err != nil {
				t.Fatal(err)
			}
			if err := runOnce(t, dir, 1); err == nil || !strings.Contains(err.Error(), lost) {
				t.Errorf("without %s: %v", lost, err)
			}
			if _, err := os.Stat(filepath.Join(dir, lost)); !os.IsNotExist(err) {
				t.Errorf("the refused start has made %s anew", lost)
			}
			if after, err := os.ReadDir(filepath.Join(dir, partition.LogsDir)); err != nil || len(after) != len(logs) {
				t.Errorf("%d of %d logs are left (%v)", len(after), len(logs), err)
			}
		})
	}
}
