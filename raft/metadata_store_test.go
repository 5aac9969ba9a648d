package raft

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	hraft "github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"balsa/raft/internal/boltfile"
	"balsa/raft/internal/directory"
)

func noError(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func contentOf(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	noError(t, err)
	return b
}

// overwrite changes a file in place, as a disk does.
func overwrite(t *testing.T, path string, content []byte) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	noError(t, err)
	_, err = f.Write(content)
	noError(t, err, f.Truncate(int64(len(content))), f.Close())
}

// damageOnce returns a copy of a file with a flipped bit or a zeroed page, or a shorter one. Most flips hit
// the first bytes of a page, or lie near bytes that are not zero.
func damageOnce(random *rand.Rand, good []byte) []byte {
	b, at := bytes.Clone(good), random.IntN(len(good))
	for b[at] == 0 {
		at = random.IntN(len(b))
	}
	page := at &^ 4095
	switch random.IntN(12) {
	case 0:
		return b[:at]
	case 1:
		clear(b[page:min(page+4096, len(b))])
		return b
	case 2, 3, 4, 5:
		at = page + random.IntN(96)
	default:
		at += random.IntN(4)
	}
	b[at%len(b)] ^= 1 << random.IntN(8)
	return b
}

func trials(long int) int {
	if testing.Short() {
		return long / 20
	}
	return long
}

func testEntry(index uint64) *hraft.Log {
	l := &hraft.Log{Index: index, Term: 2 + index/30, Type: hraft.LogCommand, Data: fmt.Appendf(nil, "%030d", index)}
	switch index % 10 {
	case 1:
		l.Type, l.Data = hraft.LogConfiguration, hraft.EncodeConfiguration(voterConfiguration([]NodeID{1, 2, 3}))
	case 2:
		l.Type, l.Data = hraft.LogNoop, nil
	}
	return l
}

func openTestStore(t *testing.T, dir string) *metadataStore {
	t.Helper()
	s := newMetadataStore(dir, func([]byte) error { return nil }, slog.New(slog.DiscardHandler))
	stored, err := readMetadata(dir, s.check)
	noError(t, err)
	noError(t, s.load(stored))
	return s
}

// filledStore has a vote, a snapshot at entry 20, and the entries from first to 80.
func filledStore(t *testing.T, first uint64) *metadataStore {
	s := openTestStore(t, t.TempDir())
	noError(t, s.SetUint64(currentTerm, 9), storeVote(s, 9, 2))
	for index := first; index <= 80; index++ {
		noError(t, s.StoreLog(testEntry(index)))
	}
	members := metadataConfiguration([]NodeID{1, 2, 3, 4, 5, 6})
	sink, err := s.Create(1, 20, 2, members, 11, nil)
	noError(t, err, metadataSnapshot("state").Persist(sink))
	return s
}

// remembered describes what a replica must not forget.
func remembered(c *metadataContent) string {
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
	path := filepath.Join(dir, MetadataFile)
	return append(files, path, path, path, path)
}

func TestDamagedMetadataIsNoticedOrHarmless(t *testing.T) {
	t.Parallel()
	s, random := filledStore(t, 15), rand.New(rand.NewPCG(1, 1))
	noError(t, s.close())
	want, files, noticed := remembered(&s.metadataContent), metadataFiles(s.dir), 0
	for i := range trials(40_000) {
		path := files[i%len(files)]
		good := contentOf(t, path)
		overwrite(t, path, damageOnce(random, good))
		if stored, err := readMetadata(s.dir, s.check); errors.Is(err, boltfile.ErrDamaged) {
			noticed++
		} else if err != nil || remembered(&stored.metadataContent) != want {
			t.Fatalf("trial %d changes the content of %s unnoticed: %v", i, path, err)
		}
		overwrite(t, path, good)
	}
	if noticed == 0 {
		t.Error("no damage was noticed")
	}
}

func TestOpenMetadataStoreSurvivesDamage(t *testing.T) {
	t.Parallel()
	s, random := filledStore(t, 15), rand.New(rand.NewPCG(2, 2))
	for i := range uint64(trials(2000)) {
		files := metadataFiles(s.dir)
		path := files[random.IntN(len(files))]
		overwrite(t, path, damageOnce(random, contentOf(t, path)))
		l := testEntry(81 + i%5)
		if noError(t, s.StoreLog(l), s.SetUint64(currentTerm, 9+i)); i%5 == 4 {
			noError(t, s.DeleteRange(81, 85))
		}
		want := remembered(&s.metadataContent)
		noError(t, s.close())
		if s = openTestStore(t, s.dir); remembered(&s.metadataContent) != want {
			t.Fatalf("trial %d with %s has changed the content", i, path)
		}
	}
	noError(t, s.close())
}

func TestLogStandsInForADamagedSnapshot(t *testing.T) {
	t.Parallel()
	for first, suffices := range map[uint64]bool{1: true, 2: false} {
		s := filledStore(t, first)
		noError(t, s.close())
		overwrite(t, metadataFiles(s.dir)[0], nil)
		if _, err := readMetadata(s.dir, s.check); (err == nil) != suffices {
			t.Errorf("a damaged snapshot, and a log from entry %d: %v", first, err)
		}
		noError(t, os.RemoveAll(filepath.Join(s.dir, snapshotsDir)))
		if _, err := readMetadata(s.dir, s.check); (err == nil) != suffices {
			t.Errorf("no snapshot, and a log from entry %d: %v", first, err)
		}
	}
}

// An earlier release uses raft-boltdb directly.
func TestMetadataFileSurvivesADowngrade(t *testing.T) {
	t.Parallel()
	s := filledStore(t, 15)
	noError(t, s.close())
	plain, err := raftboltdb.NewBoltStore(s.file.Path)
	noError(t, err)
	if term, err := plain.GetUint64(currentTerm); term != 9 {
		t.Errorf("an earlier release reads term %d, %v", term, err)
	}
	noError(t, plain.SetUint64(currentTerm, 10), storeVote(plain, 10, 3), plain.StoreLog(testEntry(81)), plain.Close())
	s = openTestStore(t, s.dir)
	noError(t, s.close())
	stored, err := readMetadata(s.dir, s.check)
	noError(t, err)
	vote := stored.values[string(lastVoteCand)]
	if string(vote) != "3" || len(stored.entries) != 67 || stored.unsealed {
		t.Errorf("vote %q, %d entries, without checksums: %t", vote, len(stored.entries), stored.unsealed)
	}
}

func TestChecksumsHaveTheirFormat(t *testing.T) {
	got := fmt.Sprintf("%x %x %x", entrySum(testEntry(3)), sealValue(lastVoteCand, []byte("2")),
		keySum(treeKey(directoryBucket, []byte("roster")), []byte("value")))
	if want := "9d0937fb 32adba24a3 191c550cd5"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func filledTerms(t *testing.T) (*stableDB, string) {
	path := filepath.Join(t.TempDir(), StableFile)
	d, err := openStableDB(path, false, nil)
	noError(t, err)
	ids := make([]GroupID, 150)
	for i := range ids {
		ids[i].Partition = int32(i)
	}
	values := directory.Values{"roster": []byte("roster")}
	noError(t, resetToJoiners(d, ids), d.Write(values), d.change(func(tx *stableTx) { tx.deleteGroup(ids[7].key()) }))
	return d, path
}

func termsOf(d *stableDB) string {
	var b strings.Builder
	d.content.Load().tree.Ascend(func(item stableItem) bool {
		b.Write(item.key)
		b.Write(item.value)
		return true
	})
	return b.String()
}

func TestDamagedTermStoreIsRefusedOrHarmless(t *testing.T) {
	t.Parallel()
	d, path := filledTerms(t)
	noError(t, d.Close())
	want, good, random := termsOf(d), contentOf(t, path), rand.New(rand.NewPCG(3, 3))
	for i := range trials(20_000) {
		damaged := damageOnce(random, good)
		overwrite(t, path, damaged)
		d, err := openStableDB(path, true, nil)
		if err != nil {
			if !strings.Contains(err.Error(), "--join") || !bytes.Equal(contentOf(t, path), damaged) {
				t.Fatalf("trial %d has no remedy, or has changed the file: %v", i, err)
			}
			continue
		}
		if noError(t, d.Close()); termsOf(d) != want {
			t.Fatalf("trial %d changes the content unnoticed", i)
		}
	}
}

func TestOpenTermStoreSurvivesDamage(t *testing.T) {
	t.Parallel()
	d, path := filledTerms(t)
	random := rand.New(rand.NewPCG(4, 4))
	for i := range trials(2000) {
		overwrite(t, path, damageOnce(random, contentOf(t, path)))
		id := GroupID{Partition: random.Int32N(150)}
		if noError(t, d.group(id.key()).SetUint64(currentTerm, uint64(i))); i%3 == 0 {
			noError(t, resetToJoiners(d, []GroupID{id}))
		}
		want := termsOf(d)
		noError(t, d.Close())
		var err error
		if d, err = openStableDB(path, true, nil); err != nil || termsOf(d) != want {
			t.Fatalf("trial %d has changed the content: %v", i, err)
		}
	}
	noError(t, d.Close())
}

// Without keys a write reads the whole file, so each joiner and each deletion would cost as much as all groups.
func TestDeletionOfTermsNamesItsKeys(t *testing.T) {
	t.Parallel()
	d, _ := filledTerms(t)
	tx := d.content.Load().begin()
	if tx.deleteGroup(GroupID{Partition: 8}.key()); len(tx.keys()) != 1 {
		t.Errorf("got the keys %q", tx.keys())
	}
	noError(t, d.Close())
}

func TestTermStoreSurvivesADowngrade(t *testing.T) {
	t.Parallel()
	d, path := filledTerms(t)
	noError(t, d.Close())
	plain, err := openBolt(path, &bbolt.Options{})
	noError(t, err)
	key := append(GroupID{Partition: 7}.appendTo(nil), currentTerm...)
	noError(t, plain.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte(groupsBucket)).Put(key, []byte("12345678"))
	}), plain.Close())
	d, err = openStableDB(path, true, nil)
	noError(t, err)
	noError(t, d.Close())
	overwrite(t, path, bytes.ReplaceAll(contentOf(t, path), []byte("12345678"), []byte("12345670")))
	if _, err := openStableDB(path, true, nil); !errors.Is(err, boltfile.ErrDamaged) {
		t.Errorf("the term of the earlier release has got no checksum: %v", err)
	}
}
