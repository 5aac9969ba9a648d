package numbered

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/internal/history"
	"balsa/test/load"
)

// LoadConfig describes a continuous load.
type LoadConfig struct {
	Brokers    []string
	Topic      string // exists
	Partitions int32
	Producers  int
	Rate       int // records per second, all producers together
	MaxFiller  int // value sizes are uniform up to this many bytes
}

// Load is a running load. Every producer writes to every partition in turn.
type Load struct {
	*load.Load
	config LoadConfig
	began  time.Time

	mu      sync.Mutex
	sends   []*history.Event // an acknowledged one no longer changes
	acked   int64            // acknowledged records
	outages map[*Outage]bool
}

// StartLoad starts the producers.
func StartLoad(ctx context.Context, config LoadConfig) (*Load, error) {
	l := &Load{config: config, began: time.Now(), outages: map[*Outage]bool{}}
	var err error
	l.Load, err = load.Start(ctx, load.Config{
		Brokers: config.Brokers, Producers: config.Producers, Rate: float64(config.Rate), Writer: l.writer,
		Options: []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner())},
	})
	return l, err
}

func (l *Load) writer(p *load.Producer) func() {
	rng := rand.New(rand.NewPCG(uint64(p.ID), 0))
	seqs := make([]int64, l.config.Partitions)
	sent := int32(0)
	return func() {
		partition := sent % l.config.Partitions
		id := ID{partition, p.ID, seqs[partition]}
		seqs[partition]++
		sent++
		l.produce(p, id, EncodeValue(id, l.config.MaxFiller, rng))
	}
}

func (l *Load) produce(p *load.Producer, id ID, value []byte) {
	send := l.sending(id, time.Now())
	r := &kgo.Record{Topic: l.config.Topic, Partition: id.Partition, Key: fmt.Appendf(nil, "%d", id.Producer), Value: value}
	p.Produce(id, r, func(r *kgo.Record) { l.acknowledged(send, r.Offset, time.Now()) })
}

func (l *Load) sending(id ID, now time.Time) *history.Event {
	send := &history.Event{
		Op: history.Send, Client: fmt.Sprint("producer-", id.Producer), Begin: now.Sub(l.began),
		Outcome: history.Unknown, Topic: l.config.Topic, Partition: id.Partition, Offset: -1, ID: id.String(),
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sends = append(l.sends, send)
	return send
}

func (l *Load) acknowledged(send *history.Event, offset int64, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	send.End, send.Outcome, send.Offset = now.Sub(l.began), history.OK, offset
	l.acked++
	for o := range l.outages {
		o.acknowledged(send.Partition, l.began.Add(send.Begin), now)
	}
}

// FirstBeyond returns the time of the first acknowledgement of a record that lies beyond the end of
// its partition. It returns the zero time if there is none.
func (l *Load) FirstBeyond(ends map[int32]int64) (first time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.sends {
		if at := l.began.Add(e.End); e.Offset >= ends[e.Partition] && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	return first
}

// Acknowledged counts the records acknowledged so far.
func (l *Load) Acknowledged() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.acked
}
