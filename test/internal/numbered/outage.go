package numbered

import (
	"context"
	"fmt"
	"time"
)

// Outage measures for each partition the time from a fault until a record is acknowledged that was
// written after the fault.
type Outage struct {
	since   time.Time
	lasted  []time.Duration // per partition; 0: still waiting
	waiting int
	over    chan struct{} // closed when all partitions took a write again
}

// Fault starts to measure; call it right before the fault.
func (l *Load) Fault() *Outage {
	o := &Outage{lasted: make([]time.Duration, l.config.Partitions), waiting: int(l.config.Partitions), over: make(chan struct{})}
	l.mu.Lock()
	defer l.mu.Unlock()
	o.since = time.Now()
	l.outages[o] = true
	return o
}

// acknowledged handles an acknowledgement. The caller holds the Load's mutex.
func (o *Outage) acknowledged(partition int32, created, now time.Time) {
	if o.lasted[partition] != 0 || !created.After(o.since) {
		return
	}
	o.lasted[partition] = now.Sub(o.since)
	if o.waiting--; o.waiting == 0 {
		close(o.over)
	}
}

// Wait returns each partition's outage once all are over.
func (l *Load) Wait(ctx context.Context, o *Outage) ([]time.Duration, error) {
	var err error
	select {
	case <-o.over:
	case <-ctx.Done():
		err = ctx.Err()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.outages, o)
	if err != nil {
		return nil, fmt.Errorf("%d of %d partitions took no write for %v: %w", o.waiting, len(o.lasted), time.Since(o.since), err)
	}
	return o.lasted, nil
}
