package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/control/membership"
)

func TestSingleNodeWaitsForAGoodFile(t *testing.T) {
	dir := t.TempDir()
	if err := runOnce(t, dir, 1); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{filepath.Join(membership.MetadataDir, raft.MetadataFile), raft.StableFile} {
		path := filepath.Join(dir, name)
		good, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		zeroed := append(good[:8192:8192], make([]byte, len(good)-8192)...)
		for _, damaged := range [][]byte{nil, good[:100], good[:8192], zeroed, make([]byte, len(good))} {
			if err := os.WriteFile(path, damaged, 0o600); err != nil {
				t.Fatal(err)
			}
			err := runOnce(t, dir, 1)
			if s := fmt.Sprint(err); !strings.Contains(s, path+" is damaged") || !strings.Contains(s, "the intact") {
				t.Errorf("%d bytes of %s: %v", len(damaged), name, err)
			}
			if after, _ := os.ReadFile(path); string(after) != string(damaged) {
				t.Errorf("%d bytes of %s have changed", len(damaged), name)
			}
		}
		if err := errors.Join(os.WriteFile(path, good, 0o600), runOnce(t, dir, 1)); err != nil {
			t.Fatalf("with the good %s: %v", name, err)
		}
	}
}

// docs/cluster.md tells the operator to copy the other page.
func TestSingleNodeGivesUpItsLastWriteByHand(t *testing.T) {
	size := os.Getpagesize()
	for _, name := range []string{filepath.Join(membership.MetadataDir, raft.MetadataFile), raft.StableFile} {
		for page := range 2 {
			dir := t.TempDir()
			path, err := filepath.Join(dir, name), runOnce(t, dir, 1)
			b, readErr := os.ReadFile(path)
			if err := errors.Join(err, readErr); err != nil {
				t.Fatal(err)
			}
			clear(b[page*size:][:512])
			s := fmt.Sprint(errors.Join(os.WriteFile(path, b, 0o600), runOnce(t, dir, 1)))
			if !strings.Contains(s, fmt.Sprintf("page %d has", page)) || !strings.Contains(s, "#damaged-metadata") {
				t.Errorf("page %d of %s: %s", page, name, s)
			}
			copy(b[page*size:][:size], b[(1-page)*size:])
			if err := errors.Join(os.WriteFile(path, b, 0o600), runOnce(t, dir, 1)); err != nil {
				t.Errorf("with a copy of the other page for page %d of %s: %v", page, name, err)
			}
		}
	}
}

func TestFirstStartThatCrashedIsRepeated(t *testing.T) {
	dir := t.TempDir()
	err := os.Mkdir(filepath.Join(dir, membership.MetadataDir), 0o700)
	for name, content := range map[string]string{
		"node.json": `{"version":1,"node_id":1}`, "stable.db": "", "stable.db.new": "half",
		"metadata/raft.db": "", "metadata/raft.db.new": "half",
	} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	if err := errors.Join(err, runOnce(t, dir, 1)); err != nil {
		t.Fatal(err)
	}
}

func TestEntryOfALaterReleaseStopsTheNode(t *testing.T) {
	c := config.Default()
	c.DataDir, c.Listen = t.TempDir(), "127.0.0.1:0"
	s, err := New(c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.Run(t.Context()) }()
	<-s.Ready()
	entry := append(append([]byte{1}, make([]byte, 16)...), 1, 200, 1, 0) // one record of kind 200
	entry = binary.BigEndian.AppendUint32(entry, crc32.Checksum(entry, crc32.MakeTable(crc32.Castagnoli)))
	s.metadata.Propose(batch.KindData, entry)
	for _, err := range []error{<-done, runOnce(t, c.DataDir, 1)} {
		if err == nil || !strings.Contains(err.Error(), "a later release") || strings.Contains(err.Error(), "damaged") {
			t.Errorf("got %v", err)
		}
	}
}
