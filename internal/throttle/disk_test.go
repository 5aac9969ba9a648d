package throttle

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestDiskSharesTheTime(t *testing.T) {
	const steps, step = 100, 5 * time.Millisecond
	for name, c := range map[string]struct {
		workers          int
		writes, runsFull bool
		want             time.Duration
	}{
		"no client writes":   {workers: 1, want: steps * step},
		"clients write":      {workers: 1, writes: true, want: diskShare * steps * step},
		"one budget for all": {workers: 4, writes: true, want: 4 * diskShare * steps * step},
		"the disk runs full": {workers: 4, writes: true, runsFull: true, want: steps * step},
	} {
		synctest.Test(t, func(t *testing.T) {
			d, start := NewDisk(func() bool { return c.runsFull }), time.Now()
			var workers sync.WaitGroup
			for range c.workers {
				workers.Go(func() {
					for range steps {
						if c.writes {
							d.Foreground()
						}
						began := time.Now()
						time.Sleep(step)
						d.Yield(t.Context(), began)
					}
				})
			}
			workers.Wait()
			if took := time.Since(start); took != c.want {
				t.Errorf("%s: took %v, want %v", name, took, c.want)
			}
		})
	}
}

func TestDiskBoundsAPauseAndTheContention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, start := NewDisk(func() bool { return false }), time.Now()
		d.Foreground()
		if d.Yield(t.Context(), start.Add(-time.Hour)); time.Since(start) != longestYield {
			t.Errorf("paused for %v after a step that hung", time.Since(start))
		}
		if time.Sleep(contendedFor); d.Contended() {
			t.Error("contended long after the last write")
		}
	})
}
