// Package load writes records at a constant rate while brokers fail.
package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Config describes a load.
type Config struct {
	Brokers   []string
	Producers int
	Rate      float64   // records per second, all producers together
	Options   []kgo.Opt // of the producers
	// Writer returns the function that writes the next record of a producer. One goroutine calls
	// it.
	Writer func(p *Producer) (write func())
}

// Load is a running set of idempotent acks=all producers.
type Load struct {
	producers []*Producer
	stop      context.CancelFunc
	writers   sync.WaitGroup

	mu     sync.Mutex
	failed int     // guarded by mu; number of failed records
	errs   []error // guarded by mu; the first few
}

// Producer writes the records of one client.
type Producer struct {
	ID     int32 // counted from 0
	load   *Load
	client *kgo.Client
}

const (
	interval = 5 * time.Millisecond // how often each producer writes
	maxErrs  = 5
)

// Start starts the producers. They retry without limit and with short pauses, so that the measured
// outages are those of the brokers. With franz-go's defaults a client notices a new leader only
// after seconds.
func Start(ctx context.Context, config Config) (*Load, error) {
	l := &Load{}
	opts := append([]kgo.Opt{
		kgo.SeedBrokers(config.Brokers...),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerLinger(0),
		kgo.MaxBufferedRecords(1_000_000),
		kgo.ProduceRequestTimeout(2 * time.Second),
		kgo.RequestTimeoutOverhead(2 * time.Second),
		kgo.DialTimeout(time.Second),
		kgo.MetadataMinAge(25 * time.Millisecond),
		kgo.AlwaysRetryEOF(), // otherwise a record fails for good if a node is killed right after a connection was opened
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
	}, config.Options...)
	for i := range config.Producers {
		cl, err := kgo.NewClient(opts...)
		if err != nil {
			l.Close()
			return nil, fmt.Errorf("start load: %w", err)
		}
		l.producers = append(l.producers, &Producer{int32(i), l, cl})
	}
	ctx, l.stop = context.WithCancel(ctx)
	for _, p := range l.producers {
		l.writers.Go(func() { AtRate(ctx, config.Rate/float64(config.Producers), config.Writer(p)) })
	}
	return l, nil
}

// AtRate calls write at this rate per second until ctx ends.
func AtRate(ctx context.Context, rate float64, write func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for start, sent := time.Now(), 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		for due := int(time.Since(start).Seconds() * rate); sent < due && ctx.Err() == nil; sent++ {
			write()
		}
	}
}

// Produce sends a record; errors call it what. acked is called after its acknowledgement. The calls
// for the records of one producer do not overlap.
func (p *Producer) Produce(what any, r *kgo.Record, acked func(*kgo.Record)) {
	// Not the load's context: each record that was sent must be acknowledged or fail.
	p.client.Produce(context.Background(), r, func(r *kgo.Record, err error) {
		if err == nil {
			acked(r)
			return
		}
		p.load.mu.Lock()
		defer p.load.mu.Unlock()
		if p.load.failed++; p.load.failed <= maxErrs {
			p.load.errs = append(p.load.errs, fmt.Errorf("%v: %w", what, err))
		}
	})
}

// Stop ends the load and waits until every record is acknowledged or has failed. It returns the
// errors of the producers. A retrying idempotent producer has none unless the broker lost its
// state.
func (l *Load) Stop(ctx context.Context) error {
	l.stop()
	l.writers.Wait()
	var errs []error
	for _, p := range l.producers {
		if err := p.client.Flush(ctx); err != nil {
			errs = append(errs, fmt.Errorf("flush producer %d: %w", p.ID, err))
		}
	}
	l.Close()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed > maxErrs {
		errs = append(errs, fmt.Errorf("%d records failed; the first of them", l.failed))
	}
	return errors.Join(append(errs, l.errs...)...)
}

// Close ends the load without waiting for acknowledgements.
func (l *Load) Close() {
	for _, p := range l.producers {
		p.client.Close()
	}
}
