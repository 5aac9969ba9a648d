package raft

import (
	"context"
	"time"

	"balsa/internal/timers"
)

const (
	// scrubPause is the least time between two scrubs of the term store, and of the metadata's files.
	scrubPause = 10 * time.Second
	// scrubRate bounds the bytes that each of the two reads in a second, on average.
	scrubRate = 256 << 10
)

// keepScrubbing calls scrub until ctx ends. scrub returns the number of bytes that it has read.
func keepScrubbing(ctx context.Context, scrub func() int64) {
	for pause := scrubPause; timers.Sleep(ctx, pause); {
		pause = max(scrubPause, time.Duration(scrub()/scrubRate)*time.Second)
	}
}
