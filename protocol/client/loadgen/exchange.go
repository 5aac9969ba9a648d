package loadgen

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// StampSize is the least size of a value in an [Exchange]. These bytes say when the record was due.
const StampSize = 8

// Exchange writes a load and reads it at the same time, so one clock measures both ends.
type Exchange struct {
	Producers []*kgo.Client
	Consumers []*kgo.Client // at the end of the topic; each record goes to one of them
	Load      Load          // without untimed records
	Wait      time.Duration // for the consumers, after the last acknowledgement

	Sent, Received *Meter
}

// Run returns when the consumers have every acknowledged record, or when the wait is over. The meters
// tell which. When ctx ends, the load ends as in [Produce].
func (e Exchange) Run(ctx context.Context) error {
	reading, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	written := make(chan struct{})
	var readers sync.WaitGroup
	errs := make([]error, len(e.Consumers))
	for i, consumer := range e.Consumers {
		readers.Go(func() {
			errs[i] = e.receive(reading, consumer, written)
			stop()
		})
	}
	err := generate(ctx, e.Producers, e.Load, e.Sent, func(r *kgo.Record, due time.Time) {
		r.Value = slices.Clone(r.Value) // values share their bytes
		binary.LittleEndian.PutUint64(r.Value, uint64(due.Sub(e.Received.Begin)))
	})
	close(written)
	if e.complete() {
		stop()
	}
	giveUp := time.AfterFunc(e.Wait, stop)
	defer giveUp.Stop()
	readers.Wait()
	return errors.Join(append(errs, err)...)
}

func (e Exchange) complete() bool { return e.Received.Counts().Records >= e.Sent.Counts().Records }

// receive reads until ctx ends, or until the load is written and has come back.
func (e Exchange) receive(ctx context.Context, consumer *kgo.Client, written <-chan struct{}) error {
	for {
		fetches := consumer.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if errs := fetches.Errors(); len(errs) > 0 {
			return fmt.Errorf("read %s/%d: %w", errs[0].Topic, errs[0].Partition, errs[0].Err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if len(r.Value) >= StampSize {
				due := e.Received.Begin.Add(time.Duration(binary.LittleEndian.Uint64(r.Value)))
				e.Received.Done(len(r.Value), due, nil)
			}
		})
		select {
		case <-written:
			if e.complete() {
				return nil
			}
		default:
		}
	}
}
