package termstore

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"balsa/raft/internal/boltfile"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/filetest"
	"balsa/raft/internal/library"
)

var currentTerm = []byte(library.CurrentTermKey)

func idOf(partition int) ID { return ID{19: byte(partition)} }

// join replaces the keys of groups by one mark.
func join(d *DB, ids ...ID) error {
	return d.Change(func(tx *Tx) {
		for _, id := range ids {
			tx.DeleteGroup(id)
			tx.Put(id, []byte("Joining"), []byte("87654321"))
		}
	})
}

func TestChecksumHasItsFormat(t *testing.T) {
	if got := keySum(treeKey(directoryBucket, []byte("roster")), []byte("value")); got != 0x191c550cd5 {
		t.Errorf("got %x", got)
	}
}

func filledTerms(t *testing.T) (*DB, string) {
	path := filepath.Join(t.TempDir(), "stable.db")
	d, err := Open(path, false, nil)
	noError(t, err)
	ids := make([]ID, 150)
	for i := range ids {
		ids[i] = idOf(i)
	}
	values := directory.Values{"roster": []byte("roster")}
	noError(t, join(d, ids...), d.Write(values), d.Change(func(tx *Tx) { tx.DeleteGroup(ids[7]) }))
	return d, path
}

func termsOf(d *DB) string {
	var b strings.Builder
	d.content.Load().tree.Ascend(func(item item) bool {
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
	want, good, random := termsOf(d), filetest.Content(t, path), rand.New(rand.NewPCG(3, 3))
	for i := range filetest.Trials(20_000) {
		damaged := filetest.DamageOnce(random, good)
		filetest.Overwrite(t, path, damaged)
		d, err := Open(path, true, nil)
		if err != nil {
			if !strings.Contains(err.Error(), "--join") || !bytes.Equal(filetest.Content(t, path), damaged) {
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
	for i := range filetest.Trials(2000) {
		filetest.Overwrite(t, path, filetest.DamageOnce(random, filetest.Content(t, path)))
		id := idOf(random.IntN(150))
		if noError(t, d.Group(id).SetUint64(currentTerm, uint64(i))); i%3 == 0 {
			noError(t, join(d, id))
		}
		want := termsOf(d)
		noError(t, d.Close())
		var err error
		if d, err = Open(path, true, nil); err != nil || termsOf(d) != want {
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
	if tx.DeleteGroup(idOf(8)); len(tx.keys()) != 1 {
		t.Errorf("got the keys %q", tx.keys())
	}
	noError(t, d.Close())
}

func TestOutdatedChecksumIsRenewed(t *testing.T) {
	t.Parallel()
	d, path := filledTerms(t)
	noError(t, d.Close())
	plain, err := openBolt(path, &bbolt.Options{})
	noError(t, err)
	key := append(new(idOf(7))[:], currentTerm...)
	noError(t, plain.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte(groupsBucket)).Put(key, []byte("12345678"))
	}), plain.Close())
	d, err = Open(path, true, nil)
	noError(t, err)
	noError(t, d.Close())
	filetest.Overwrite(t, path, bytes.ReplaceAll(filetest.Content(t, path), []byte("12345678"), []byte("12345670")))
	if _, err := Open(path, true, nil); !errors.Is(err, boltfile.ErrDamaged) {
		t.Errorf("the later term has got no checksum: %v", err)
	}
}

// Files on disk have these bytes. Never change them.
func TestGoldenFileWithoutAChecksum(t *testing.T) {
	const id = "\x09\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x07\x00\x00\x00\x03"
	path := filepath.Join(t.TempDir(), "stable.db")
	plain, err := openBolt(path, &bbolt.Options{})
	noError(t, err)
	noError(t, plain.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucket([]byte("groups"))
		noError(t, err)
		return b.Put([]byte(id+"CurrentTerm"), []byte{7: 5})
	}), plain.Close())
	d, err := Open(path, true, nil)
	noError(t, err)
	term, err := d.Group(ID{9, 15: 7, 19: 3}).GetUint64(currentTerm)
	if noError(t, err, d.Close()); term != 5 {
		t.Errorf("read term %d", term)
	}
}
