package log

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/throttle"
	"balsa/log/batch"
	"balsa/log/vfs"
)

func TestCompactionSyncsInStepsAndYields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const steps, fsync = 3, 10 * time.Millisecond
		disk, budget := vfs.NewFault(newMem(t), nil), throttle.NewDisk(func() bool { return false })
		l, _, err := Open(testDir, Options{FS: disk, Budget: budget})
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		w, err := (&compaction{log: l}).newWriter(t.Context(), group{segments: l.segments})
		if err != nil {
			t.Fatal(err)
		}
		fsyncs := disk.Inject(vfs.Delay(fsync, vfs.OpSync))
		budget.Foreground()
		b, began := batch.Build([][]byte{make([]byte, compactChunk)}, 1), time.Now()
		for h := b.Header(); w.pos < steps*contendedSyncStep; {
			if err := w.add(b, &h); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); fsyncs() != steps || took < 2*steps*fsync {
			t.Errorf("%d fsyncs in %v", fsyncs(), took)
		}
	})
}
