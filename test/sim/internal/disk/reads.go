package disk

import (
	"math/rand/v2"
	"sync"
	"time"
)

// slowReads is how many reads in a row wait for the disk. Then the kernel has read ahead.
const slowReads = 6

// reads delays the reads of a process. Reads are in a row if one begins when another ends.
type reads struct {
	mu    sync.Mutex
	inRow map[int64]int // how many, by the time at which the last one ended
}

// wait returns when a read has ended that takes at least some time.
func (r *reads) wait(least time.Duration) {
	if least == 0 {
		return
	}
	r.mu.Lock()
	before := r.inRow[time.Now().UnixNano()]
	r.mu.Unlock()
	if before >= slowReads {
		return
	}
	time.Sleep(least + rand.N(least))
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.inRow == nil {
		r.inRow = map[int64]int{}
	}
	r.inRow[time.Now().UnixNano()] = before + 1
}
