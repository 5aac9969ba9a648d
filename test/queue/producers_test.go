//go:build queue

package queue

import (
	"math/rand/v2"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/priority"
	"balsa/test/load"
)

// poison has the proportion of messages of each kind but Plain.
var poison = map[Kind]float64{Rejected: 0.003, Returned: 0.002, Hanging: 0.0001, Deadly: 0.0002}

// producers send messages to the queue.
type producers struct {
	*load.Load
	recorder *Recorder

	bytes atomic.Int64 // of the acknowledged values
}

// startProducers starts n producers. Together they write rate messages per second until Stop.
func (s *suite) startProducers(n, rate int, r *Recorder) *producers {
	s.Helper()
	p := &producers{recorder: r}
	partitioner := kgo.RoundRobinPartitioner()
	if withRules() {
		partitioner = kgo.StickyKeyPartitioner(nil)
	}
	var err error
	p.Load, err = load.Start(s.Context(), load.Config{
		Brokers: s.Brokers, Producers: n, Rate: float64(rate), Writer: p.writer,
		Options: []kgo.Opt{kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(partitioner)},
	})
	s.Must(err)
	s.Cleanup(p.Close)
	return p
}

// writer writes random messages.
func (p *producers) writer(producer *load.Producer) func() {
	rng := rand.New(rand.NewPCG(*seed, uint64(producer.ID)))
	filler := make([]byte, 2000)
	for i := range filler {
		filler[i] = byte(rng.Uint32())
	}
	seq := int64(0)
	return func() {
		m := Message{Producer: producer.ID, Seq: seq, Kind: kindOf(rng.Float64())}
		if seq > 0 && seq < int64(kindCount) {
			m.Kind = Kind(seq) // at least one of each kind, even if there are few messages
		}
		seq++
		value := m.AppendValue(nil, filler[:rng.IntN(len(filler))])
		p.recorder.Sending(m)
		record := &kgo.Record{Value: value}
		if withRules() {
			record.Key, record.Headers = []byte(keyOf(m)), []kgo.RecordHeader{{Key: priority.Header, Value: []byte(priorityOf(m))}}
		}
		producer.Produce(m, record, func(r *kgo.Record) {
			p.recorder.Written(Place{r.Partition, r.Offset}, m)
			p.bytes.Add(int64(len(value)))
		})
	}
}

// kindOf maps a number in [0, 1) to a kind.
func kindOf(x float64) Kind {
	for k := Plain + 1; k < kindCount; k++ {
		if x -= poison[k]; x < 0 {
			return k
		}
	}
	return Plain
}

// finish stops the producers.
func (s *suite) finish(p *producers) {
	s.Helper()
	if err := p.Stop(s.Within(timeout)); err != nil {
		s.Errorf("producers: %v", err)
	}
}
