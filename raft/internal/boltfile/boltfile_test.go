package boltfile

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"go.etcd.io/bbolt"
)

// owner keeps one bucket in memory and in a File.
type owner struct {
	File[*bbolt.DB]
	content map[string]string
	refusal error // of Fill
}

func putAll(db *bbolt.DB, content map[string]string) error {
	return db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte("b"))
		for k, v := range content {
			err = errors.Join(err, b.Put([]byte(k), []byte(v)))
		}
		return err
	})
}

func collect(into map[string]string) Visit {
	return func(_ string, key, value []byte) error {
		into[string(key)] = string(value)
		return nil
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newOwner(t testing.TB) *owner {
	o := &owner{content: map[string]string{"large": string(make([]byte, 9000))}}
	for i := range 200 {
		o.content[fmt.Sprint("key", i)] = fmt.Sprintf("%040d", i)
	}
	o.Path, o.Logger = filepath.Join(t.TempDir(), "dir", "file"), slog.New(slog.DiscardHandler)
	must(t, os.Mkdir(filepath.Dir(o.Path), 0o700))
	o.OpenDB = func(path string, options *bbolt.Options) (*bbolt.DB, error) { return bbolt.Open(path, 0o600, options) }
	o.Fill = func(db *bbolt.DB) error { return errors.Join(o.refusal, putAll(db, o.content)) }
	o.Compare = func(read func(Visit) (Info, error)) error {
		stored := map[string]string{}
		if _, err := read(collect(stored)); err != nil || maps.Equal(stored, o.content) {
			return err
		}
		return ErrDamaged
	}
	must(t, o.Replace(false))
	t.Cleanup(func() { _ = o.Close() })
	return o
}

func (o *owner) put(key string) error {
	err := o.Write([][]byte{[]byte(key)}, func() error { return putAll(o.DB, map[string]string{key: "new"}) })
	if err == nil {
		o.content[key] = "new"
	}
	return err
}

func (o *owner) checkFile(t *testing.T) {
	t.Helper()
	stored := map[string]string{}
	if info, err := Read(o.Path, collect(stored)); err != nil || info.Flaw != nil || !maps.Equal(stored, o.content) {
		t.Fatalf("the file has %d of %d keys: %v, %v", len(stored), len(o.content), err, info.Flaw)
	}
}

func (o *owner) bytes(t testing.TB) []byte {
	b, err := os.ReadFile(o.Path)
	must(t, err)
	return b
}

// bbolt alone would open the file without the last write.
func TestDamagedLastTransactionIsNotSkipped(t *testing.T) {
	o := newOwner(t)
	must(t, o.put("vote"))
	good, last := o.bytes(t), int(o.transaction%2)
	for page := range 2 {
		for bit := range metaLen * 8 {
			b := bytes.Clone(good)
			b[page*os.Getpagesize()+headerLen+bit/8] ^= 1 << (bit % 8)
			must(t, os.WriteFile(o.Path+"2", b, 0o600))
			info, err := Read(o.Path+"2", nil)
			isNumber := bit/64 == 6
			if errors.Is(err, ErrDamaged) != (page == last || isNumber) || err == nil && info.Flaw == nil {
				t.Fatalf("bit %d of page %d: %v, %v", bit, page, err, info.Flaw)
			}
		}
	}
}

func TestWriteRepairsTheFile(t *testing.T) {
	for name, damage := range map[string]func(good, older []byte) []byte{
		"empty":  func(_, _ []byte) []byte { return nil },
		"short":  func(good, _ []byte) []byte { return good[:3*os.Getpagesize()] },
		"zeroed": func(good, _ []byte) []byte { clear(good[2*os.Getpagesize():]); return good },
		"older":  func(_, older []byte) []byte { return older },
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t)
			older := o.bytes(t)
			must(t, o.put("first"))
			damaged := damage(o.bytes(t), older)
			must(t, os.WriteFile(o.Path, damaged, 0o600))
			must(t, o.put("second"))
			o.checkFile(t)
			if kept, err := os.ReadFile(o.Path + damagedSuffix); err != nil || !bytes.Equal(kept, damaged) {
				t.Errorf("the damaged file is not kept: %v", err)
			}
		})
	}
}

func TestWriteIsRepeatedAfterAFault(t *testing.T) {
	o := newOwner(t)
	truncate := sync.OnceFunc(func() { must(t, os.Truncate(o.Path, 0)) })
	must(t, o.Write(nil, func() error {
		truncate()
		return putAll(o.DB, map[string]string{"key": "value"})
	}))
	o.content["key"] = "value"
	o.checkFile(t)
}

func TestDamageLastsUntilTheFileIsWrittenAnew(t *testing.T) {
	o := newOwner(t)
	o.refusal = errors.New("no space")
	must(t, os.WriteFile(o.Path, bytes.ReplaceAll(o.bytes(t), []byte("00007"), []byte("00008")), 0o600))
	if _, err := o.Scrub(); !errors.Is(err, ErrDamaged) || o.Damage() == nil || o.put("refused") == nil {
		t.Fatalf("scrub: %v, damage: %v", err, o.Damage())
	}
	o.refusal = nil
	if _, err := o.Scrub(); err != nil || o.Damage() != nil {
		t.Fatalf("scrub: %v, damage: %v", err, o.Damage())
	}
	o.checkFile(t)
}

func TestFileOfAnotherFolderIsLeftAlone(t *testing.T) {
	o := newOwner(t)
	dir := filepath.Dir(o.Path)
	must(t, os.Truncate(o.Path, 0))
	must(t, errors.Join(os.Rename(dir, dir+"2"), os.Mkdir(dir, 0o700), os.WriteFile(o.Path, []byte("other"), 0o600)))
	if _, err := o.Scrub(); err == nil || string(o.bytes(t)) != "other" {
		t.Errorf("scrub: %v; the other file has %d bytes", err, len(o.bytes(t)))
	}
}

func FuzzRead(f *testing.F) {
	o := newOwner(f)
	good := o.bytes(f)
	f.Add(uint16(8200), []byte{1, 2, 3})
	f.Fuzz(func(t *testing.T, at uint16, patch []byte) {
		b := bytes.Clone(good)
		copy(b[int(at)%len(b):], patch)
		must(t, os.WriteFile(o.Path+"2", b, 0o600))
		if _, err := Read(o.Path+"2", nil); err != nil && !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
	})
}

// A scrub reuses the memory of its pages, so it leaves much less garbage than it reads.
func TestReadReusesItsPages(t *testing.T) {
	for _, keys := range []int{5000, 20_000} {
		o := newOwner(t)
		for i := range keys {
			o.content[fmt.Sprint("many", i)] = fmt.Sprintf("%040d", i)
		}
		must(t, o.Replace(false))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		info, err := Read(o.Path, nil)
		runtime.ReadMemStats(&after)
		must(t, err)
		if garbage := int64(after.TotalAlloc - before.TotalAlloc); garbage > info.Bytes/3 {
			t.Errorf("%d bytes of garbage for a file of %d", garbage, info.Bytes)
		}
	}
}
