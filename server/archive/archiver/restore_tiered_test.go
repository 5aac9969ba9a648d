package archiver

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

func TestASegmentIsCopiedThoughEverySecondReadFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := object.AppendTable(nil, new(object.SegmentTable))
		checksum, _, err := object.ReadTable(bytes.NewReader(table), new(object.SegmentTable))
		if err != nil {
			t.Fatal(err)
		}
		memory, reads := storetest.New(), 0
		memory.Set("original", table)
		memory.Intercept(func(op storetest.Op, _ string) (fault storetest.Fault) {
			if op == storetest.Get {
				if reads++; reads%2 == 0 {
					fault.Before = errors.New("the store is unavailable")
				}
			}
			return fault
		})
		flaky, _ := store.Wrap(memory, "") // without a key it cannot fail
		place := RestoreSite{Source: flaky, Archive: flaky}
		to := object.Stored{Folder: "copies", Segment: &catalog.Segment{TableBytes: uint32(len(table)), Checksum: checksum}}
		if err := place.copySegment(t.Context(), "original", to); err != nil || len(memory.Names()) != 2 {
			t.Errorf("%v; the store has %v", err, memory.Names())
		}
	})
}

func TestACopyGivesUpWithinAMinuteWhenTheSourceIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		away, errAway := storetest.New(), errors.New("the store is unavailable")
		away.Intercept(func(storetest.Op, string) storetest.Fault { return storetest.Fault{Before: errAway} })
		source, _ := store.Wrap(away, "") // without a key it cannot fail
		archive, _ := store.Wrap(storetest.New(), "")
		place, began := RestoreSite{Source: source, Archive: archive}, time.Now()
		err := place.copySegment(t.Context(), "original", object.Stored{Folder: "copies", Segment: new(catalog.Segment)})
		if took := time.Since(began); !errors.Is(err, errAway) || took > time.Minute {
			t.Errorf("after %v: %v", took, err)
		}
	})
}
