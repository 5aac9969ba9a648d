package timers

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestPacer(t *testing.T) {
	p := NewPacer(1000)
	now := time.Unix(100, 0)
	for _, want := range []time.Duration{500 * time.Millisecond, time.Second} {
		if _, end := p.Take(500, now); end.Sub(now) != want {
			t.Errorf("wait %v, want %v", end.Sub(now), want)
		}
	}
	p.Forgive(now.Add(time.Millisecond))
	if start, _ := p.Take(100, now); start.Sub(now) != time.Millisecond {
		t.Errorf("after Forgive: starts after %v", start.Sub(now))
	}
	now = now.Add(5 * time.Second)
	start, end := p.Take(100, now)
	if !start.Equal(now) || end.Sub(now) != 100*time.Millisecond || !p.Due().Equal(end) {
		t.Errorf("after a rest: from %v to %v, due at %v", start, end, p.Due())
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := p.Wait(ctx, 1<<40); !errors.Is(err, context.Canceled) {
		t.Errorf("stopped: %v", err)
	}
	if err := NewPacer(0).Wait(context.Background(), 1<<40); err != nil {
		t.Error(err)
	}
}

// A wait that began at a rate close to 0 ends when the rate is raised.
func TestPacerChangesItsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPacer(1e-9)
		done := make(chan error, 1)
		go func() { done <- p.Wait(context.Background(), 1<<20) }()
		synctest.Wait()
		if len(done) > 0 {
			t.Fatal("did not wait")
		}
		began := time.Now()
		p.SetRate(1000)
		if err := <-done; err != nil || time.Since(began) > 0 {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		if err := p.Wait(context.Background(), 500); err != nil || time.Since(began) != 500*time.Millisecond {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}
