package backup

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestALongerRetentionIsNoLoss(t *testing.T) {
	for _, stored := range []bool{false, true} { // the audit may come before the controller's first round
		synctest.Test(t, func(t *testing.T) {
			const short = Retention(4 * time.Hour)
			f := newFixture(t)
			f.writer.Retention = func() Retention { return short }
			for range 20 {
				time.Sleep(30 * time.Minute)
				f.now = time.Now()
				f.Fill(1)
				f.round()
				f.round()
			}
			all := len(f.objects(kindEntries))
			f.Must(short.Expire(t.Context(), f.Store, f.writer.Timeline, nil))
			left := f.objects(kindEntries)
			if f.newWriter(); stored {
				f.round()
				f.round()
				from, _, err := f.reader().Span(t.Context())
				f.Must(err)
				if _, plan := f.restore(from); len(plan.Losses) > 0 {
					t.Errorf("the first listed time has lost %v", plan.Losses)
				}
			}
			if a := f.audit(); a.Lost > 0 || len(left) == all {
				t.Errorf("%d of %d rounds are left, and the audit says %+v", len(left), all, a)
			}
			// This one is older than the short retention, but Expire has kept it.
			f.Store.Lose(left[2])
			if f.newWriter(); f.audit().Lost != 1 {
				t.Errorf("after a loss the audit says %+v", f.writer.Audit())
			}
		})
	}
}
