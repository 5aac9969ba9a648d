//go:build crash

package powercut

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"balsa/log"
	"balsa/raft"
	"balsa/test/harness"
	"balsa/test/internal/lossy"
)

// afterPowerCut calls write, cuts the power, and returns the data directory.
func afterPowerCut(t *testing.T, write func(dir string) error) string {
	disks, options := lossy.Disks{}, harness.Options{Dir: t.TempDir()}
	disks.Under(t)(&options)
	dir := options.DataDir(1)
	written := write(dir)
	_, err := disks[1].Crash(0, 1)
	if err := errors.Join(written, err, disks[1].Mount()); err != nil {
		t.Fatal(err)
	}
	return dir
}

// The log is trimmed once its snapshot is written.
func TestMetadataSnapshotSurvivesAPowerCut(t *testing.T) {
	dir := afterPowerCut(t, func(dir string) error {
		return raft.SeedMetadata(dir, []raft.NodeID{1}, 7, []byte("state"))
	})
	if files, _ := filepath.Glob(filepath.Join(dir, "snapshots", "*", "*")); len(files) != 2 {
		t.Errorf("the snapshot has the files %v", files)
	}
}

// An operator has put the file there, or a process that was killed before it had synced the name.
func TestTermsInANewFileSurviveAPowerCut(t *testing.T) {
	terms, other := map[raft.GroupID]log.Epoch{{Partition: 1}: 5}, t.TempDir()
	dir := afterPowerCut(t, func(dir string) error {
		seeded := raft.SeedTerms(other, terms)
		content, err := os.ReadFile(filepath.Join(other, raft.StableFile))
		written := os.WriteFile(filepath.Join(dir, raft.StableFile), content, 0o600)
		return errors.Join(seeded, err, written, raft.SeedTerms(dir, terms))
	})
	if _, err := os.Stat(filepath.Join(dir, raft.StableFile)); err != nil {
		t.Error(err)
	}
}
