package throttle

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const stepTime = 10 * time.Millisecond

// job returns a step that takes stepTime and is done after n calls.
func job(n int) func() bool {
	return func() bool {
		time.Sleep(stepTime)
		n--
		return n > 0
	}
}

func TestJobsUseHalfAProcessorAndCheapOnesGoFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c CPU
		var costly sync.WaitGroup
		began := time.Now()
		for range 10 {
			costly.Go(func() { _ = c.Run(t.Context(), 0, job(10)) })
		}
		time.Sleep(time.Second + stepTime/2)
		asked := time.Now()
		if err := c.Run(t.Context(), 0, func() bool { return false }); err != nil || time.Since(asked) > 4*stepTime {
			t.Errorf("a cheap job waited %v, for more than two steps and their rests: %v", time.Since(asked), err)
		}
		costly.Wait()
		if took := time.Since(began); took != 199*stepTime {
			t.Errorf("100 steps and the rests between them took %v", took)
		}
	})
}

func TestWaitingJobEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c CPU
		go func() { _ = c.Run(t.Context(), 0, job(1)) }()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), stepTime/2)
		defer cancel()
		err := c.Run(ctx, 0, func() bool { panic("it has no time slice") })
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		if err := c.Run(t.Context(), 0, job(1)); err != nil {
			t.Errorf("the next job: %v", err)
		}
	})
}

func TestNewJobsKeepNoJobWaitingForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c CPU
		var clients sync.WaitGroup
		defer clients.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for range 4 {
			clients.Go(func() {
				for ctx.Err() == nil {
					_ = c.Run(ctx, 0, job(1))
				}
			})
		}
		synctest.Wait()
		if err := c.Run(ctx, time.Second, job(3)); err != nil {
			t.Errorf("a job with a handicap: %v", err)
		}
	})
}
