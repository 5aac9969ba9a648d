package delivery

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"balsa/log/batch"
	"balsa/protocol/rules/keylimit"
	"balsa/server/queue/share"
)

// BenchmarkBacklog indexes, delivers and acknowledges a backlog of records with 10,000 keys.
func BenchmarkBacklog(b *testing.B) {
	const batches, perBatch = 400, 500
	for name, configure := range map[string]func(*fixture){
		"ordinary": func(*fixture) {},
		"fair":     func(f *fixture) { f.config.Fair = true },
		"ordered":  func(f *fixture) { f.config.Policy.Ordered = true },
		"limited":  func(f *fixture) { f.limit(keylimit.ConfigInFlight+"=5", keylimit.ConfigRate+"=1000/1s") },
	} {
		for _, most := range []int{10, 500} {
			b.Run(fmt.Sprint(name, "/fetch=", most), func(b *testing.B) {
				for b.Loop() {
					b.StopTimer()
					f, random := newFixture(b), rand.New(rand.NewPCG(1, 1))
					configure(f)
					for range batches {
						records := make([]batch.Record, perBatch)
						for i := range records {
							records[i] = message(fmt.Sprint(random.IntN(10_000)), strings.Repeat("x", 100))
						}
						f.write(nil, records...)
					}
					b.StartTimer()
					f.drain(batches*perBatch, most)
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/batches/perBatch, "ns/record")
			})
		}
	}
}

// drain fetches and accepts n records.
func (f *fixture) drain(n, most int) {
	for n > 0 {
		d, err := f.engine.Acquire(args("m", most))
		f.must(err)
		ack := AcknowledgeArgs{Group: group, Member: "m"}
		for _, a := range d.Acquired() {
			ack.Acks = append(ack.Acks, share.Ack{First: a.First, Last: a.Last, Types: []share.AckType{share.Accept}})
		}
		_, err = f.engine.Acknowledge(ack)
		f.must(err)
		n -= d.count
	}
}
