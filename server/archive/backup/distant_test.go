package backup

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/server/archive/archivetest"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store/storetest"
)

// roundTrips checks a restore from a store with latency, and returns its time in round trips.
func (f *fixture) roundTrips() int {
	f.T.Helper()
	const latency = 30 * time.Millisecond
	want := f.all()
	f.round()
	f.Store.Intercept(func(storetest.Op, string) storetest.Fault { time.Sleep(latency); return storetest.Fault{} })
	defer f.Store.Intercept(nil)
	began := time.Now()
	f.check(Latest, want)
	return int(time.Since(began) / latency)
}

// archive makes a segment of the entries that the catalog lacks, and returns its object.
func (f *fixture) archive() string {
	l := f.Leader()
	v := l.View()
	first, base, err := l.Log.IndexOf(v.Catalog.End())
	f.Must(err)
	last, _, err := l.Log.IndexOf(v.Stable - 1)
	f.Must(err)
	run, err := object.Collect(l.Log, first, last, object.MaxBytes)
	f.Must(err)
	defer run.Release()
	upload := object.Upload{Folder: l.Folder(), Object: catalog.Object{Base: base, Epoch: l.Epoch}, Run: run}
	segment, epochs, err := upload.Put(f.T.Context(), f.Store)
	f.Must(err)
	f.Must(l.Change(f.T.Context(), catalog.Add(segment, epochs)))
	return upload.Folder.Path(upload.Object)
}

func (f *fixture) produceBytes(bytes int) {
	const each = 750_000
	for ; bytes > 0; bytes -= each {
		f.Produce(archivetest.NoProducer, 1, strings.Repeat("x", each))
	}
}

func TestARestoreOverlapsItsRequests(t *testing.T) {
	const objects = 32
	for name, write := range map[string]func(*fixture){
		"rounds that need two requests": func(f *fixture) {
			for range objects {
				f.round()
				f.produceBytes(smallObject + 1)
			}
		},
		"segments": func(f *fixture) {
			for range objects {
				f.Fill(1)
				f.archive()
			}
		},
		"hours": func(f *fixture) {
			f.writer.Retention = func() Retention { return Retention(7 * 24 * time.Hour) }
			for range 4 * objects {
				f.now = f.now.Add(time.Hour)
				f.round()
				f.Fill(1)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				write(f)
				f.round()
				if trips := f.roundTrips(); trips >= objects {
					t.Errorf("%d round trips", trips)
				}
			})
		})
	}
}

func TestARestoreBeginsBehindASegmentWithALaterPieceDamaged(t *testing.T) {
	f := newFixture(t)
	f.produceBytes(2*pieceBytes + 1)
	damaged, lost := f.archive(), len(f.all())
	f.produceBytes(pieceBytes + 1)
	f.archive()
	f.round()
	f.round()
	f.check(Latest, f.all())
	f.Store.Damage(damaged, pieceBytes+100)
	if got, plan := f.restore(Latest); !slices.Equal(got, f.all()[lost:]) ||
		len(plan.Losses) != 1 || !IsSegmentLoss(plan.Losses[0]) {
		t.Errorf("restored %d records, want the %d of the second segment; losses: %v", len(got), len(f.all())-lost, plan.Losses)
	}
}
