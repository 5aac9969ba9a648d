package raft

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"balsa/raft/internal/filetest"
)

// namedCluster finds the id of its cluster in a snapshot, or in an entry.
type namedCluster struct {
	recorder
	inSnapshot bool
}

func (n *namedCluster) ClusterOf(b []byte, isSnapshot bool) string {
	if isSnapshot == n.inSnapshot && (isSnapshot || string(b) == "east") {
		return "east"
	}
	return ""
}

func TestMetadataOfAnotherClusterIsRefused(t *testing.T) {
	for _, inSnapshot := range []bool{false, true} {
		t.Run(fmt.Sprint(inSnapshot), func(t *testing.T) {
			withRosterCluster(t, 1, func(t *testing.T, c *rosterCluster) {
				c.commitMetadata("east")
				n := c.nodes[0]
				if inSnapshot {
					noError(t, trim(c.metadata[n].raft))
				}
				c.down(n)
				before := filetest.Content(t, n.metadataFile())
				open := func(own string) (err error) {
					n.startHost()
					defer c.down(n)
					n.host.cluster = func() string { return own }
					c.metadata[n], err = n.host.OpenMetadata(n.dir, c.voters(), &namedCluster{inSnapshot: inSnapshot})
					return err
				}
				if err := open("west"); err == nil || !strings.Contains(err.Error(), "metadata of cluster east") {
					t.Errorf("in another cluster's directory: %v", err)
				}
				if !bytes.Equal(filetest.Content(t, n.metadataFile()), before) {
					t.Error("the file has changed")
				}
				noError(t, open("east"))
			})
		})
	}
}
