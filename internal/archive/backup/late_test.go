package backup

import (
	"testing"

	"balsa/internal/archive/object"
)

func TestALateNode(t *testing.T) {
	for missed := range int64(3) { // complete rounds that only another node has written
		f := newFixture(t)
		f.round()
		f.Fill(2)
		last := f.round()
		for n := range missed + 1 {
			other := newName(last+(n+1)*Period.Milliseconds(), 2, 0, kindEntries)
			f.Must(object.Put(t.Context(), f.Store, other.path(), withTable(new(entriesTable), nil)))
		}
		_, plan := f.restore(Latest)
		late, since, err := plan.Late(t.Context())
		if f.Must(err); len(late) != int(min(missed, 1)) || since != last {
			t.Errorf("%d missed: %d late groups since %d, want %d", missed, len(late), since, last)
		}
		point, err := plan.reader.commonPoint(t.Context(), plan.Point)
		if want := map[bool]int64{true: last, false: plan.Point}[missed < 2]; point != want || err != nil {
			t.Errorf("%d missed: point %d, %v; want %d", missed, point, err, want)
		}
	}
}
