package delivery

import (
	"testing"

	"balsa/log/batch"
	"balsa/server/queue/share"
)

// begin returns an acquisition that has indexed and read all records, and has acquired none.
func (f *fixture) begin(member string, limit int) *acquisition {
	f.t.Helper()
	f.engine.Tick()
	a := &acquisition{engine: f.engine, args: args(member, limit), term: f.engine.term, end: f.log.ReadableEnd(false)}
	a.args.MinBytes, a.pieces.bytesLeft = 2, 1<<20 // with MinBytes it reads for the response, not only for the index
	a.pieces.reopen = a.reopen
	f.step(a, indexing)
	f.step(a, reading)
	return a
}

// step makes the next decision of an acquisition, and the read that it asks for.
func (f *fixture) step(a *acquisition, want acquisitionState) {
	f.t.Helper()
	next, err := a.decide()
	if f.must(err); next.state != want {
		f.t.Fatalf("the acquisition asks for %+v", next)
	}
	if want == indexing {
		a.feeder.read(f.engine)
		f.must(a.feeder.err)
		return
	}
	_, err = a.read(&next)
	f.must(err)
}

// Records become available again while an acquisition reads on. Its response must have each record
// once, in ascending order: clients would acknowledge others as gaps, and they would be lost.
func TestAcquiredOffsetsAscend(t *testing.T) {
	f := newFixture(t)
	f.produce("a", "b", "c", "d", "e", "f")
	f.want("other", f.acquire("other", 9), "0/1", "1/1", "2/1", "3/1", "4/1", "5/1")
	back := func(first, last batch.Offset) { f.acknowledge("other", share.Return, first, last, false) }
	back(3, 3)
	a := f.begin("m", 9)
	_, err := a.decide()
	f.must(err)
	back(1, 1)
	f.acknowledge("m", share.Release, 3, 3, false)
	f.must(a.run())
	f.want("an earlier record joins, and its own does not come twice", f.offsets(&a.out), "1/1", "3/1")
	f.want("another member gets that one", f.acquire("n", 9), "3/2")
}
