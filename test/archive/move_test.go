//go:build archive

package archive

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/test/archive/stores"
	"balsa/test/internal/numbered"
)

// TestMoveRecipe follows "Move the archive" in docs/archive.md. The target is a folder.
func TestMoveRecipe(t *testing.T) {
	eachStore(t, kinds("seaweedfs"), func(s *suite) { s.followCopyRecipe(stores.Folder(s.T), "") })
}

// TestKeyRecipe follows "Change the key" in docs/archive.md.
func TestKeyRecipe(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		s.keyFile = s.newKey("old.key")
		target := s.store
		target.Location += "-2"
		s.followCopyRecipe(target, s.newKey("new.key"))

		// A restore changes the key too.
		third := []string{s.store.Location + "-3", "--archive-key-file", s.newKey("third.key")}
		s.balsa(slices.Concat([]string{
			"restore", "--data-dir", filepath.Join(s.Dir, "restored"), "--from", s.store.Location, "--from-key-file", s.keyFile,
			"--archive",
		}, third, s.store.Flags())...)
	})
}

// followCopyRecipe copies the archive of a running cluster, stops the nodes, copies again, and starts
// them with the copy. The old archive and its key are gone by then.
func (s *suite) followCopyRecipe(target stores.Store, keyFile string) {
	s.prepare(s.options(3, "--backup"))
	s.Must(s.Cluster.Start(s.Within(waitTimeout)))
	loads := map[string]*numbered.Load{}
	fill := func(topic string) {
		s.createTiered(topic, 2)
		loads[topic] = s.fill(topic, 2, 2000)
		s.AwaitArchived(topic)
	}
	copying := s.from("archive", "copy", "--to", target.Location)
	if keyFile != "" {
		copying = append(copying, "--to-key-file", keyFile)
	}
	fill("before")
	if out := s.balsa(copying...); !strings.Contains(out, "still runs") {
		s.Errorf("the first copy: %s", out)
	}
	fill("between")
	for _, n := range s.Cluster.Nodes {
		s.Must(n.Stop(time.Minute))
	}
	if out := s.balsa(copying...); strings.Contains(out, "; 0 were there") || strings.Contains(out, "still runs") {
		s.Errorf("the second copy: %s", out)
	}
	s.retire()
	oldFlags := len(s.storeFlags())
	s.store, s.keyFile = target, keyFile
	s.balsa(s.from("backup", "verify")...) // before a node can mend the copy
	for _, n := range s.Cluster.Nodes {
		at := slices.Index(n.Argv, "--archive") + 1
		n.Argv = slices.Concat(n.Argv[:at], []string{target.Location}, s.storeFlags(), n.Argv[at+1+oldFlags:])
	}
	s.Must(s.Cluster.Start(s.Within(waitTimeout)))
	s.balsa(s.from("backup", "verify")...)
	fill("after")
	for topic, load := range loads {
		s.check(topic, load.Checker())
	}
	s.awaitBackup()
	s.balsa(s.from("backup", "verify", "--topics", "before,between,after")...)
}

// retire deletes the objects of the archive, its key, and the nodes' caches.
func (s *suite) retire() {
	names, err := s.store.Names(s.Within(waitTimeout))
	s.Must(err)
	for _, name := range names {
		s.Must(s.store.Remove(s.Within(waitTimeout), name))
	}
	if s.keyFile != "" {
		s.Must(os.Remove(s.keyFile))
	}
	for _, n := range s.Cluster.Nodes {
		s.Must(os.RemoveAll(filepath.Join(n.DataDir, "archive", "cache")))
	}
}
