package object

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// upload returns a log with a no-op and batches of the given sizes, and its upload.
func upload(t testing.TB, fs vfs.FS, sizes ...int) *Upload {
	t.Helper()
	l, _, err := log.Open("log", log.Options{FS: fs})
	must(t, err)
	t.Cleanup(func() { must(t, l.Close()) })
	must(t, l.Append([]batch.Batch{batch.Internal(batch.KindNoop, nil)}, []log.Epoch{1}, log.FlushNow))
	for i, size := range sizes {
		must(t, l.Append([]batch.Batch{batch.Build([][]byte{[]byte(strings.Repeat("x", size))}, int64(i))}, []log.Epoch{2}, log.FlushNow))
	}
	run, err := Collect(l, 1, l.LastIndex(), MaxBytes)
	must(t, err)
	t.Cleanup(run.Release)
	return &Upload{Folder: "f", Run: run, Aborted: []log.AbortedTxn{{ProducerID: 4, First: 1, Last: 9}}}
}

func TestChunksHoldWholeBatches(t *testing.T) {
	s := storetest.New()
	segment, epochs, err := upload(t, vfs.NewMem(), 600_000, 600_000, 3<<20, 10).Put(t.Context(), s)
	if must(t, err); segment.Next != 4 || segment.MaxTimestamp != 3 || len(epochs) != 2 {
		t.Errorf("%+v, %v", segment, epochs)
	}
	var ends []log.Offset
	must(t, readAll(t.Context(), Stored{s, "f", &segment}, func(c *Chunk, entries Entries) error {
		if ends = append(ends, c.Next); len(entries) != int(c.Bytes) {
			t.Errorf("%+v has %d bytes", c, len(entries))
		}
		return nil
	}))
	if len(ends) != 4 || ends[0] != 1 {
		t.Errorf("chunks end at %v", ends)
	}
}

func TestEveryDamagedByteIsNoticed(t *testing.T) {
	s := storetest.New()
	segment, _, err := upload(t, vfs.NewMem(), 5, 5).Put(t.Context(), s)
	must(t, err)
	stored := Stored{s, "f", &segment}
	for pos := range segment.Bytes + int64(segment.TableBytes) {
		s.Damage(stored.Path(), pos)
		if err := readAll(t.Context(), stored, func(*Chunk, Entries) error { return nil }); !errors.Is(err, store.ErrDamaged) {
			t.Errorf("byte %d: %v", pos, err)
		}
		s.Damage(stored.Path(), pos)
	}
	segment.Checksum++
	if _, err := stored.Table(t.Context()); !errors.Is(err, store.ErrDamaged) {
		t.Errorf("another segment's object: %v", err)
	}
}

func TestDamageOnTheDiskStaysOutOfTheArchive(t *testing.T) {
	fs, s := vfs.NewMem(), storetest.New()
	u := upload(t, fs, 100)
	f, err := fs.OpenFile("log/00000000000000000000.log", false)
	must(t, err)
	_, err = f.WriteAt([]byte("y"), 180)
	must(t, errors.Join(err, f.Close()))
	if _, _, err := u.Put(t.Context(), s); !errors.Is(err, log.ErrCorrupt) || len(s.Names()) > 0 {
		t.Errorf("%v; the store has %q", err, s.Names())
	}
}

func FuzzSegment(f *testing.F) {
	s := storetest.New()
	segment, _, err := upload(f, vfs.NewMem(), 5, 5).Put(f.Context(), s)
	must(f, err)
	whole, err := store.ReadAll(f.Context(), s, s.Names()[0], 1<<20)
	must(f, err)
	f.Add(whole[segment.Bytes+int64(tableHeaderLen):], whole[:segment.Bytes])
	f.Fuzz(func(_ *testing.T, fields, chunks []byte) {
		var table SegmentTable
		if _, _, err := ReadTable(bytes.NewReader(AppendTable(nil, rawTable(fields))), &table); err != nil {
			return
		}
		scanner := Scanner{Body: bytes.NewReader(chunks)}
		for i := range table.Chunks {
			if entries, err := scanner.Next(&table.Chunks[i].Chunk); err == nil {
				for range entries.All() { // must not panic
					continue
				}
			}
		}
	})
}

// rawTable gives any bytes a valid checksum.
type rawTable []byte

func (t rawTable) Fields(f *wire.Fields) { f.Rest((*[]byte)(&t)) }

func readAll(ctx context.Context, s Stored, visit func(*Chunk, Entries) error) error {
	table, err := s.Table(ctx)
	if err != nil {
		return err
	}
	return s.Read(ctx, table.Chunks, nil, visit)
}
