package boltfile

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
)

// Read is stricter than bbolt's own check, and a false alarm stops a node.
func TestAllThatBboltWritesIsFlawless(t *testing.T) {
	for seed, pageSize := range []int{1 << 10, 4 << 10, 16 << 10, 64 << 10} {
		random, path := rand.New(rand.NewPCG(uint64(seed), 0)), filepath.Join(t.TempDir(), "file")
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: pageSize, NoSync: true, NoFreelistSync: seed == 2})
		must(t, err)
		rounds := 1000
		if testing.Short() {
			rounds = 50
		}
		for round := range rounds {
			must(t, db.Update(func(tx *bbolt.Tx) error {
				b, err := tx.CreateBucketIfNotExists([]byte{byte(random.IntN(2))})
				must(t, err)
				for range 1 + random.IntN(3) {
					changeRange(t, random, b)
				}
				return nil
			}))
			if info, err := Read(path, nil); err != nil || info.Flaw != nil {
				t.Fatalf("pages of %d bytes, round %d: %v, %v", pageSize, round, err, info.Flaw)
			}
		}
		must(t, db.Close())
	}
}

// changeRange puts or deletes some neighbouring keys.
func changeRange(t *testing.T, random *rand.Rand, b *bbolt.Bucket) {
	first, deletes := random.IntN(2000), random.IntN(2) == 0
	for i := range 1 + random.IntN(1<<random.IntN(12)) {
		key := binary.BigEndian.AppendUint64(nil, uint64((first+i)%2000))
		if deletes {
			must(t, b.Delete(key))
		} else {
			must(t, b.Put(key, make([]byte, random.IntN(64)<<(random.IntN(200)/199*10))))
		}
	}
}

// A deletion may merge a page with the one on either side.
func TestCheckReadsTheNeighboursOfAKey(t *testing.T) {
	o := newOwner(t)
	for i := range 20_000 {
		o.content[fmt.Sprintf("many%05d", i)] = "a value that fills the pages"
	}
	must(t, o.Replace(false))
	var seen []string
	info, err := read(o.file, [][]byte{[]byte("many10000")}, func(_ string, key, _ []byte) error {
		seen = append(seen, string(key))
		return nil
	})
	perPage := os.Getpagesize() / 2 / (elementLen + len("many10000") + len(o.content["many10000"]))
	for _, key := range []int{10_000 - perPage + 1, 10_000, 10_000 + perPage - 1} {
		if !slices.Contains(seen, fmt.Sprintf("many%05d", key)) {
			t.Errorf("key %d was not read", key)
		}
	}
	if err != nil || info.Bytes > int64(16*os.Getpagesize()) {
		t.Errorf("read %d bytes: %v", info.Bytes, err)
	}
}
