package metastore

import (
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	hraft "github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"balsa/raft/internal/boltfile"
	"balsa/raft/internal/filetest"
)

func testMembers(voters, learners int) (c hraft.Configuration) {
	for i := range voters + learners {
		id := strconv.Itoa(i + 1)
		s := hraft.Server{ID: hraft.ServerID(id), Address: hraft.ServerAddress(id)}
		if i >= voters {
			s.Suffrage = hraft.Nonvoter
		}
		c.Servers = append(c.Servers, s)
	}
	return c
}

func testEntry(index uint64) *hraft.Log {
	l := &hraft.Log{Index: index, Term: 2 + index/30, Type: hraft.LogCommand, Data: fmt.Appendf(nil, "%030d", index)}
	switch index % 10 {
	case 1:
		l.Type, l.Data = hraft.LogConfiguration, hraft.EncodeConfiguration(testMembers(3, 0))
	case 2:
		l.Type, l.Data = hraft.LogNoop, nil
	}
	return l
}

func openTestStore(t *testing.T, dir string) *Store {
	t.Helper()
	s := New(dir, func([]byte) error { return nil }, slog.New(slog.DiscardHandler))
	stored, err := readFiles(dir, s.check)
	noError(t, err)
	noError(t, s.Load(stored))
	return s
}

// filledStore has a vote, a snapshot at entry 20, and the entries from first to 80.
func filledStore(t *testing.T, first uint64) *Store {
	s := openTestStore(t, t.TempDir())
	noError(t, s.SetUint64(currentTerm, 9), s.SetUint64(lastVoteTerm, 9), s.Set(lastVoteCand, []byte("2")))
	for index := first; index <= 80; index++ {
		noError(t, s.StoreLog(testEntry(index)))
	}
	members := testMembers(5, 1)
	sink, err := s.Create(1, 20, 2, members, 11, nil)
	noError(t, err, Snapshot("state").Persist(sink))
	return s
}

// remembered describes what a replica must not forget.
func remembered(c *content) string {
	var b strings.Builder
	fmt.Fprintln(&b, c.values, c.snapshot.Index, c.snapshot.Term, c.snapshot.Configuration, c.snapshot.state)
	for _, l := range c.entries {
		if l.Index > c.snapshot.Index {
			fmt.Fprintln(&b, l.Index, l.Term, l.Type, l.Data)
		}
	}
	return b.String()
}

func metadataFiles(dir string) []string {
	files, _ := filepath.Glob(filepath.Join(dir, snapshotsDir, "*", "*"))
	path := filepath.Join(dir, File)
	return append(files, path, path, path, path)
}

func TestDamagedMetadataIsNoticedOrHarmless(t *testing.T) {
	t.Parallel()
	s, random := filledStore(t, 15), rand.New(rand.NewPCG(1, 1))
	noError(t, s.Close())
	want, files, noticed := remembered(&s.content), metadataFiles(s.dir), 0
	for i := range filetest.Trials(40_000) {
		path := files[i%len(files)]
		good := filetest.Content(t, path)
		filetest.Overwrite(t, path, filetest.DamageOnce(random, good))
		if stored, err := readFiles(s.dir, s.check); errors.Is(err, boltfile.ErrDamaged) {
			noticed++
		} else if err != nil || remembered(&stored.content) != want {
			t.Fatalf("trial %d changes the content of %s unnoticed: %v", i, path, err)
		}
		filetest.Overwrite(t, path, good)
	}
	if noticed == 0 {
		t.Error("no damage was noticed")
	}
}

func TestOpenMetadataStoreSurvivesDamage(t *testing.T) {
	t.Parallel()
	s, random := filledStore(t, 15), rand.New(rand.NewPCG(2, 2))
	for i := range uint64(filetest.Trials(2000)) {
		files := metadataFiles(s.dir)
		path := files[random.IntN(len(files))]
		filetest.Overwrite(t, path, filetest.DamageOnce(random, filetest.Content(t, path)))
		l := testEntry(81 + i%5)
		if noError(t, s.StoreLog(l), s.SetUint64(currentTerm, 9+i)); i%5 == 4 {
			noError(t, s.DeleteRange(81, 85))
		}
		want := remembered(&s.content)
		noError(t, s.Close())
		if s = openTestStore(t, s.dir); remembered(&s.content) != want {
			t.Fatalf("trial %d with %s has changed the content", i, path)
		}
	}
	noError(t, s.Close())
}

func TestLogStandsInForADamagedSnapshot(t *testing.T) {
	t.Parallel()
	for first, suffices := range map[uint64]bool{1: true, 2: false} {
		s := filledStore(t, first)
		noError(t, s.Close())
		filetest.Overwrite(t, metadataFiles(s.dir)[0], nil)
		if _, err := readFiles(s.dir, s.check); (err == nil) != suffices {
			t.Errorf("a damaged snapshot, and a log from entry %d: %v", first, err)
		}
		noError(t, os.RemoveAll(filepath.Join(s.dir, snapshotsDir)))
		if _, err := readFiles(s.dir, s.check); (err == nil) != suffices {
			t.Errorf("no snapshot, and a log from entry %d: %v", first, err)
		}
	}
}

// raft-boltdb alone writes no checksums.
func TestDataWithoutChecksumsGetsThem(t *testing.T) {
	t.Parallel()
	s := filledStore(t, 15)
	noError(t, s.Close())
	plain, err := raftboltdb.NewBoltStore(s.file.Path)
	noError(t, err)
	noError(t, plain.SetUint64(currentTerm, 10), plain.SetUint64(lastVoteTerm, 10))
	noError(t, plain.Set(lastVoteCand, []byte("3")), plain.StoreLog(testEntry(81)), plain.Close())
	s = openTestStore(t, s.dir)
	noError(t, s.Close())
	stored, err := readFiles(s.dir, s.check)
	noError(t, err)
	vote := stored.values[string(lastVoteCand)]
	if string(vote) != "3" || len(stored.entries) != 67 || stored.unsealed {
		t.Errorf("vote %q, %d entries, without checksums: %t", vote, len(stored.entries), stored.unsealed)
	}
}

// Files on disk have these bytes. Never change them.
func TestGoldenDataWithoutChecksums(t *testing.T) {
	entry, err := hex.DecodeString("86aa417070656e6465644174af010000000ee1aec28000000000ffffa444617461a7636f6d6d" +
		"616e64aa457874656e73696f6e73c0a5496e64657801a45465726d02a45479706500")
	var entries []*hraft.Log
	r := logReader{
		check: checker{func([]byte) error { return nil }}, values: map[string][]byte{},
		each: func(l *hraft.Log) { entries = append(entries, l) },
	}
	one, two := []byte{7: 1}, []byte{7: 2}
	noError(t, err, r.visit("conf", []byte("CurrentTerm"), two), r.visit("conf", []byte("LastVoteTerm"), two),
		r.visit("conf", []byte("LastVoteCand"), []byte("3")), r.visit("logs", one, entry), r.damage, r.checkTerm(false))
	if len(entries) != 1 || entries[0].Term != 2 || string(entries[0].Data) != "command" || len(r.values) != 3 {
		t.Errorf("read %+v and %q", entries, r.values)
	}
}

func TestChecksumsHaveTheirFormat(t *testing.T) {
	got := fmt.Sprintf("%x %x", entrySum(testEntry(3)), boltfile.Seal(lastVoteCand, []byte("2")))
	if want := "9d0937fb 32adba24a3"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func noError(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
