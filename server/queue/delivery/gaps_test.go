package delivery

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
)

// aroundGap writes two records with so many freed offsets between them, and lets the index read them.
func (f *fixture) aroundGap(offsets int64) {
	f.t.Helper()
	f.log.compacted = true
	f.keyed("a")
	f.must(f.log.plog.Append([]batch.Batch{batch.Gap(1, offsets)}, []log.Epoch{1}, log.FlushNow))
	f.keyed("b")
	f.indexAll()
}

func TestAGapDoesNotCountAsWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.aroundGap(100_000)
		f.engine.PassStalled()
		if d := f.engine.Depths()[0]; d.Waiting != 2 {
			t.Errorf("depth %+v, want 2 waiting", d)
		}
		f.want("both", f.acquire("m", 9), "0/1", "100001/1")
	})
}

func TestAGapExpiresWithoutWorkForDeadLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.config.DeadLetterTopic, f.config.Policy.DeadLetters = "dead", true
		f.aroundGap(100_000)
		f.advance(2 * time.Hour)
		f.engine.Expire(ExpireArgs{Old: 100_002, Oldest: f.engine.Ago(time.Hour)})
		synctest.Wait()
		if len(f.letters) != 2 || len(f.log.entries) > 10 {
			t.Errorf("%d dead letters, in %d entries", len(f.letters), len(f.log.entries))
		}
	})
}
