package cache

import (
	"syscall"
	"testing"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/server/platform/store/storetest"
)

// readAll reads and checks the batches below an offset, and calls after behind each.
func (f *fixture) readAll(end log.Offset, after func()) {
	f.Helper()
	for o := range end {
		s, _, err := f.read(o)
		f.must(err)
		b, err := s.AppendTo(nil)
		if s.Release(); err != nil || s.NextOffset != o+1 || !batch.Batch(b).CheckCRC() {
			f.Fatalf("offset %d: next %d, %v", o, s.NextOffset, err)
		}
		after()
	}
	if p := f.cache.config.Health.Problems(); len(p) > 0 {
		f.Errorf("problems %v", p)
	}
}

func TestTheFilesTakeHalfOfTheRoom(t *testing.T) {
	for room, want := range map[int64]int64{
		-1: 0, 0: 0, 2*chunkMemory - 2: 0, 2 * chunkMemory: chunkMemory, 40 << 20: 20 << 20, 1 << 40: 24 << 20,
	} {
		run(t, 6, 24<<20, func(f *fixture) {
			f.cache.Fit(room)
			var most int64
			f.readAll(48, func() {
				most = max(most, int64(f.files())*batchBytes)
				if size := f.cache.Size(); size > max(want, chunkMemory) {
					f.Fatalf("room %d: the cache has %d bytes", room, size)
				}
			})
			if most > want || most < want-2*batchBytes {
				f.Errorf("room %d: the files took %d bytes, want about %d", room, most, want)
			}
		})
	}
}

func TestAFullCacheGivesWay(t *testing.T) {
	run(t, 8, 128<<20, func(f *fixture) {
		f.readAll(64, func() {})
		sending, _, err := f.read(0)
		f.must(err)
		full := f.cache.DiskBytes()
		if f.cache.Fit(1000); int64(f.files())*batchBytes > full/2 || f.files() < 30 {
			f.Errorf("%d of 64 files stay on a disk that has no other room", f.files())
		}
		if f.cache.Fit(-1); f.files() != 1 {
			f.Errorf("%d files stay on a full disk, want the one that is being sent", f.files())
		}
		sending.Release()
		if f.cache.Fit(-1); f.files() != 0 || f.cache.DiskBytes() != 0 {
			f.Errorf("%d files and %d bytes stay", f.files(), f.cache.DiskBytes())
		}
		f.readAll(64, func() {})
		f.cache.Fit(1 << 40)
		if f.readAll(64, func() {}); f.files() == 0 {
			f.Error("the cache does not return to a disk that has room again")
		}
	})
}

func TestALoadUnderWayWritesNothingToAFullDisk(t *testing.T) {
	run(t, 1, 128<<20, func(f *fixture) {
		f.skim(0)
		f.store.Intercept(func(storetest.Op, string) storetest.Fault { time.Sleep(time.Second); return storetest.Fault{} })
		time.AfterFunc(time.Second/2, func() { f.cache.Fit(-1) })
		if f.skim(5); f.files() != 0 {
			f.Errorf("%d files", f.files())
		}
	})
}

// The free space does not show a quota, and is out of date if another program fills the disk.
func TestAReplayGoesOnWhenTheDiskRefusesAFile(t *testing.T) {
	for _, refusal := range []error{vfs.ErrNoSpace, syscall.EDQUOT} {
		run(t, 2, 128<<20, func(f *fixture) {
			f.skim(0)
			f.fs.Inject(vfs.Fail(vfs.OpWrite).With(refusal))
			if f.readAll(16, func() { f.cache.Fit(1 << 40) }); f.files() != 0 {
				f.Errorf("%v: %d files stay", refusal, f.files())
			}
		})
	}
}
