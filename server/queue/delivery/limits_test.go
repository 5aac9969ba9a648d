package delivery

import (
	"strconv"
	"testing"

	"balsa/log/batch"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/keylimit"
)

// At the node's limit an index takes no further keys, until there is room again.
func TestLimitOnIndexes(t *testing.T) {
	f := newFixture(t)
	indexes := f.engine.Bounds.Ledger(bounds.Indexes)
	indexes.SetLimit(countStep)
	f.engine.Indexes, f.config.Fair = indexes, true
	f.limit(keylimit.ConfigInFlight + "=1")
	write := func(from int) {
		var records []batch.Record
		for i := range 1000 {
			records = append(records, batch.Record{Key: []byte(strconv.Itoa(from + i)), Value: []byte("v")})
		}
		f.write(nil, records...)
		if got := f.acquire("m", 1); len(got) != 1 {
			t.Fatalf("the group gets %v", got)
		}
		f.engine.Tick()
	}
	write(0)
	before := indexes.Held("")
	write(1000)
	report, _ := f.engine.Report(group, 0)
	if !report.Full || before < countStep || indexes.Held("") > before+countStep {
		t.Errorf("the index has grown from %d to %d bytes; full: %t", before, indexes.Held(""), report.Full)
	}
	indexes.SetLimit(1 << 30)
	f.engine.Tick()
	if write(2000); indexes.Held("") < 2*before {
		t.Errorf("with room the index has only %d bytes", indexes.Held(""))
	}
	if f.engine.Close(); indexes.Held("") != 0 {
		t.Errorf("%d bytes are counted after the end", indexes.Held(""))
	}
}
