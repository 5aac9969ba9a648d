package partition

import (
	"testing"

	"balsa/log/batch"
)

// BenchmarkProduce appends single records of an idempotent producer, one at a time.
func BenchmarkProduce(b *testing.B) {
	f := newFixture(b, nil)
	p := f.partition()
	record := []batch.Record{{Value: make([]byte, 100), Timestamp: f.clock().UnixMilli()}}
	producer := batch.Producer{ID: 7}
	b.ReportAllocs()
	for b.Loop() {
		one, err := batch.BuildRecords(record, batch.BuildOptions{Producer: &producer})
		if err != nil {
			b.Fatal(err)
		}
		producer.Sequence++
		a, err := p.Produce(Sender{}, one, nil)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := a.Wait(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
}
