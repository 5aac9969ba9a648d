//go:build archive

package archive

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestCopyOfAStoppedNode starts an image before its original is back, so the image gets the lease. The
// original then follows the remedy in the status.
func TestCopyOfAStoppedNode(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		written := s.fillAndStop()
		segments := s.segments()
		s.run("copy", func(c *suite) {
			c.deleteAllOnImageOf(s)
			c.Must(c.Cluster.Nodes[0].Stop(waitTimeout))
		})
		if left := s.segments(); !slices.Equal(left, segments) {
			s.Fatalf("the copy has left %q of %q", left, segments)
		}
		s.Must(s.Cluster.Start(s.Within(waitTimeout)))
		s.AwaitLease(s.Cluster.Nodes[0], true)
		s.balsa("archive", "promote", "--yes")
		s.hasOnly(written)
	})
}

// TestMovedNode does the same with a node that was really moved, and follows the remedy there.
func TestMovedNode(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		s.fillAndStop()
		s.run("moved", func(c *suite) {
			c.deleteAllOnImageOf(s)
			if out := c.balsa("archive", "promote", "--yes"); !strings.HasPrefix(out, "confirmed") {
				c.Errorf("the promotion prints %s", out)
			}
			c.Eventually("the segments are deleted", waitTimeout, func(context.Context) error {
				if left := c.segments(); len(left) > 0 {
					return fmt.Errorf("the store has %q", left)
				}
				return nil
			})
			if out := c.balsa("cluster", "status"); strings.Contains(out, "promote") {
				c.Errorf("the status is %s", out)
			}
		})
	})
}

var quickDeletions = []string{"--log-retention-check", "1s", "--archive-delete-delay", "1s"}

// fillAndStop runs a node with two tiered topics, and returns their records.
func (s *suite) fillAndStop() map[string][]string {
	s.Helper()
	s.Use("", s.options(1, quickDeletions...))
	written := map[string][]string{}
	for _, topic := range []string{"expired", "deleted"} {
		s.CreateTopic(topic, 1, 1, append(slices.Clone(tiered), "file.delete.delay.ms=0")...)
		written[topic] = s.write(topic, "original")
		s.AwaitArchived(topic)
	}
	s.Must(s.Cluster.Nodes[0].Stop(waitTimeout))
	return written
}

// deleteAllOnImageOf starts a copy of a stopped node, and deletes the records of fillAndStop there.
// It returns when the copy has let go of their segments.
func (s *suite) deleteAllOnImageOf(original *suite) {
	s.Helper()
	image := filepath.Join(s.Dir, "image")
	s.Must(os.CopyFS(image, os.DirFS(original.Cluster.Nodes[0].DataDir)))
	o := s.options(1, quickDeletions...)
	o.DataDir = func(int32) string { return image }
	s.Use("", o)
	s.balsa("topic", "alter", "expired", "--config", "retention.ms=1")
	s.balsa("topic", "delete", "deleted", "--yes")
	s.awaitStatus(`(?s)has no segments yet.*may be a copy: it deletes nothing there until.*balsa archive promote`)
	s.Eventually("the deleted topic is marked", waitTimeout, func(context.Context) error {
		names := s.names("segments/")
		if !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, "/deleted-") }) {
			return fmt.Errorf("the store has %q", names)
		}
		return nil
	})
}
