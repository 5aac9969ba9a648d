package cache

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/throttle"
	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/server/archive/health"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// fixture has segments whose chunks have one batch each. So offsets count chunks.
type fixture struct {
	*testing.T
	fs      *vfs.Fault
	store   *storetest.Memory
	cache   *Cache
	catalog *catalog.Catalog
	gets    atomic.Int64
}

const batchBytes = 600_000

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// run runs a test with segments of eight chunks.
func run(t *testing.T, segments int, cacheBytes int64, test func(*fixture)) {
	runWith(t, segments, 8, cacheBytes, test)
}

func runWith(t *testing.T, segments, chunksEach int, cacheBytes int64, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, fs: vfs.Injected(vfs.NewMem()), store: storetest.New(), catalog: new(catalog.Catalog)}
		l, _, err := log.Open("log", log.Options{FS: vfs.NewMem()})
		f.must(err)
		for range segments {
			first, base := l.LastIndex()+1, l.NextOffset()
			for range chunksEach {
				f.must(l.Append([]batch.Batch{batch.Build([][]byte{make([]byte, batchBytes)}, 1)}, []log.Epoch{1}, log.FlushNow))
			}
			chunks, err := object.Collect(l, first, l.LastIndex(), object.MaxBytes)
			f.must(err)
			s, epochs, err := (&object.Upload{Folder: "f", Object: catalog.Object{Base: base}, Run: chunks}).Put(t.Context(), f.store)
			chunks.Release()
			f.must(err)
			f.catalog = f.catalog.Apply(new(catalog.Add(s, epochs)), 0)
		}
		f.must(l.Close())
		f.store.Intercept(func(storetest.Op, string) storetest.Fault { f.gets.Add(1); return storetest.Fault{} })
		f.cache, err = New(Config{Store: f.store, FS: f.fs, Dir: "cache", Bytes: cacheBytes, Health: health.NewBoard(slog.New(slog.DiscardHandler))})
		f.must(err)
		defer func() { f.must(f.cache.Close()) }()
		test(f)
	})
}

// read reads one batch, and returns how often it had to wait. Loads ahead have ended then.
func (f *fixture) read(from log.Offset) (s log.Slice, waits int, err error) {
	loaded := make(chan struct{}, 10)
	for ; ; waits++ {
		got, err := f.cache.Read(replica.Request{
			Partition: replica.Partition{
				Folder: "f", Catalog: f.catalog,
			},
			From: from, Limit: 1 << 40, MaxBytes: 1, MinOne: true, Loaded: func() { loaded <- struct{}{} },
		})
		if !errors.Is(err, replica.ErrLoading) {
			synctest.Wait()
			return got.Slice, waits, err
		}
		<-loaded
	}
}

func (f *fixture) skim(from log.Offset) (waits int) {
	f.Helper()
	s, waits, err := f.read(from)
	if f.must(err); s.NextOffset != from+1 {
		f.Errorf("a read from %d ends at %d", from, s.NextOffset)
	}
	s.Release()
	return waits
}

func (f *fixture) files() int {
	names, err := f.fs.ReadDir("cache")
	f.must(err)
	return len(names)
}

func TestAReplayWaitsOnlyAtItsStart(t *testing.T) {
	run(t, 4, 8<<20, func(f *fixture) {
		if f.skim(0); f.gets.Load() != 3 {
			f.Errorf("one record cost %d requests, want the table, its chunk and the next", f.gets.Load())
		}
		for o := range log.Offset(32) {
			if waits := f.skim(o); waits > 0 || f.files() > 8<<20/batchBytes {
				f.Errorf("offset %d: %d waits, %d files", o, waits, f.files())
			}
		}
		if f.gets.Load() != 32+4 {
			f.Errorf("%d requests, want one for each chunk and table", f.gets.Load())
		}
	})
}

func TestALongReplayLoadsSeveralChunksWithEachRequest(t *testing.T) {
	const segments, chunks = 12, 12 * 8
	run(t, segments, 128<<20, func(f *fixture) {
		f.skim(0)
		for o := range log.Offset(chunks) {
			if waits := f.skim(o); waits > 0 {
				f.Errorf("offset %d: %d waits", o, waits)
			}
		}
		if gets := f.gets.Load() - segments; gets > chunks/4 {
			f.Errorf("%d requests for %d chunks", gets, chunks)
		}
	})
}

func TestADamagedChunkDoesNotHideTheOthersOfItsRequest(t *testing.T) {
	const damaged = 5*8 + 3
	run(t, 6, 128<<20, func(f *fixture) {
		f.store.Damage(
			f.cache.stored(&replica.Partition{Folder: "f"}, &f.catalog.From(damaged)[0]).Path(),
			3*batchBytes+batchBytes/2,
		)
		for o := range log.Offset(damaged) {
			f.skim(o)
		}
		time.Sleep(failurePause)
		if _, _, err := f.read(damaged); !errors.Is(err, store.ErrDamaged) {
			f.Errorf("the damaged chunk: %v", err)
		}
		f.skim(damaged + 1)
	})
}

func TestALongRequestThatMakesProgressIsNoProblem(t *testing.T) {
	run(t, 0, 8<<20, func(f *fixture) {
		f.must(f.cache.withSlot(f.Context(), "p", func(progress func(last bool)) error {
			for range 8 {
				time.Sleep(slowRead / 2)
				progress(false)
			}
			return nil
		}))
		if p := f.cache.config.Health.Problems(); len(p) > 0 {
			f.Errorf("problems %v", p)
		}
	})
}

func TestChunksInUseStay(t *testing.T) {
	run(t, 1, 2*batchBytes+1000, func(f *fixture) {
		first, _, err := f.read(0)
		second, _, again := f.read(3)
		f.must(errors.Join(err, again))
		time.AfterFunc(time.Minute, second.Release)
		began := time.Now()
		if f.skim(6); time.Since(began) < time.Minute || f.files() > 2 {
			f.Errorf("a third chunk came after %v, %d files", time.Since(began), f.files())
		}
		if b, err := first.AppendTo(nil); err != nil || !batch.Batch(b).CheckCRC() {
			f.Errorf("the first reader: %v", err)
		}
		first.Release()
	})
}

func TestAFailedLoadIsTriedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		fail, heal func(*fixture)
	}{
		"the store refuses": {
			func(f *fixture) {
				f.store.Intercept(func(storetest.Op, string) storetest.Fault { return storetest.Fault{Before: syscall.ECONNREFUSED} })
			},
			func(f *fixture) { f.store.Intercept(nil) },
		},
		"a byte is wrong": {
			func(f *fixture) { f.store.Damage(f.store.Names()[0], 100) }, func(f *fixture) { f.store.Damage(f.store.Names()[0], 100) },
		},
		"the disk is full": {
			func(f *fixture) { f.fs.Inject(vfs.Fail(vfs.OpWrite).Nth(1)) }, func(*fixture) {},
		},
		"the file was deleted": {
			func(f *fixture) {
				f.skim(0)
				f.must(errors.Join(f.fs.RemoveAll("cache"), f.fs.MkdirAll("cache")))
			},
			func(*fixture) {},
		},
	} {
		run(t, 1, 8<<20, func(f *fixture) {
			c.fail(f)
			if _, _, err := f.read(0); err == nil || len(f.cache.config.Health.Problems()) != 1 {
				f.Fatalf("%s: %v, problems %v", name, err, f.cache.config.Health.Problems())
			}
			c.heal(f)
			time.Sleep(failurePause)
			if f.skim(0); len(f.cache.config.Health.Problems()) > 0 {
				f.Errorf("%s: problems %v", name, f.cache.config.Health.Problems())
			}
		})
	}
}

func TestAnEarlierLoadDoesNotEndTheProblemOfTheNext(t *testing.T) {
	run(t, 1, 8<<20, func(f *fixture) {
		f.fs.Inject(vfs.Fail(vfs.OpWrite).Nth(1))
		resume := make(chan struct{})
		_, _ = f.cache.Read(replica.Request{
			Partition: replica.Partition{Folder: "f", Catalog: f.catalog},
			Loaded:    func() { <-resume }, // holds up the goroutine that has loaded the table
		})
		synctest.Wait()
		_, _, err := f.read(0)
		close(resume)
		synctest.Wait()
		if problems := f.cache.config.Health.Problems(); err == nil || len(problems) != 1 {
			f.Errorf("%v, problems %v", err, problems)
		}
	})
}

func TestASlowStoreIsAProblem(t *testing.T) {
	run(t, 1, 8<<20, func(f *fixture) {
		f.store.Intercept(func(storetest.Op, string) storetest.Fault { time.Sleep(2 * slowRead); return storetest.Fault{} })
		f.skim(0)
		if p := f.cache.config.Health.Problems(); len(p) != 1 || p[0].Cause != errSlow.Error() {
			f.Errorf("problems %v", p)
		}
	})
}

func TestADamagedFileIsLoadedAgain(t *testing.T) {
	run(t, 1, 8<<20, func(f *fixture) {
		f.skim(7)
		names, err := f.fs.ReadDir("cache")
		f.must(err)
		file, err := f.fs.OpenFile("cache/"+names[0], false)
		f.must(err)
		_, err = file.WriteAt([]byte{1}, batchBytes/2)
		f.must(errors.Join(err, file.Close()))
		if s, _, err := f.read(7); err == nil {
			s.Release()
			f.Fatal("the damage is served")
		}
		time.Sleep(time.Minute)
		if f.skim(7) == 0 {
			f.Error("the chunk is not loaded again")
		}
	})
}

func TestADeletedFolderIsMadeAgain(t *testing.T) {
	run(t, 1, 8<<20, func(f *fixture) {
		f.skim(0)
		f.must(f.fs.RemoveAll("cache"))
		f.skim(7)
	})
}

func TestWritesYieldToClients(t *testing.T) {
	run(t, 1, 8<<20, func(f *fixture) {
		const write = 10 * time.Millisecond
		f.fs.Inject(vfs.Delay(write, vfs.OpWrite))
		f.cache.config.Budget = throttle.NewDisk(func() bool { return false })
		f.cache.config.Budget.Foreground()
		f.skim(0)
		began := time.Now()
		f.cache.config.Budget.Yield(f.Context(), began) // it waits for the pauses that the cache owes
		if owed := time.Since(began); owed < 2*write {
			f.Errorf("a write of %v is followed by a pause of %v", write, owed)
		}
	})
}
