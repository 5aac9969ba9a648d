package stack

import (
	"sync"
	"testing"
	"testing/synctest"
)

// The bubble reports a deadlock if a function has to wait for another, or if a goroutine stays.
func TestReuserRunsAllAtOnce(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		var r Reuser
		var begun sync.WaitGroup
		begun.Add(200)
		for range 100 {
			r.Go(begun.Done)
			r.Go(func() { begun.Done(); begun.Wait() })
		}
		begun.Wait()
	})
}
