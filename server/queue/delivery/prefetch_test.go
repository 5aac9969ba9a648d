package delivery

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/share"
)

// prefetch writes a batch of 900 KB, which a detached member drains in small fetches. It returns
// the bytes of all responses.
func (f *fixture) prefetch(most int) (sent int) {
	const member, records = queueing.DetachedPrefix + "m", 900
	f.write(nil, slices.Repeat([]batch.Record{message("", strings.Repeat("x", 1000))}, records)...)
	for left := records; left > 0; {
		d, err := f.engine.Acquire(args(member, most))
		f.must(err)
		a, got := d.Acquired()[0], recordOffsets(f.t, d.records.Records)
		if !slices.Contains(got, a.First) || !slices.Contains(got, a.Last) {
			f.t.Fatalf("the response for %+v has %v", a, got)
		}
		f.acknowledge(member, share.Accept, a.First, a.Last, false)
		left, sent = left-d.count, sent+d.size
	}
	return sent
}

func TestPrefetchReadsABatchOnce(t *testing.T) {
	for _, most := range []int{1, 200, 400} {
		f := newFixture(t)
		if sent, read := f.prefetch(most), f.log.read.Load(); sent > 1<<20 || read > 1<<20 {
			t.Errorf("fetches of %d records read %d bytes and send %d", most, read, sent)
		}
	}
}

func BenchmarkPrefetch(b *testing.B) {
	for _, most := range []int{1, 20, 200} {
		b.Run(fmt.Sprint(most), func(b *testing.B) {
			f, sent := newFixture(b), 0
			for b.Loop() {
				sent = f.prefetch(most)
			}
			b.ReportMetric(float64(sent), "sent-B/op")
		})
	}
}
