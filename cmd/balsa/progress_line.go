package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"balsa/internal/timers"
)

// progressInterval is the time between two reports of progress. Shorter work prints none.
const progressInterval = 2 * time.Second

// showProgress reports the progress of long work until stop is called. At a terminal each report
// replaces the one before.
func showProgress(ctx context.Context, w io.Writer, report func() string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		format, erase := "%s\n", ""
		if isTerminal(w) {
			format, erase = "%s\x1b[K\r", "\x1b[K"
		}
		timers.Every(ctx, progressInterval, func() { fmt.Fprintf(verbatim(w), format, report()) })
		fmt.Fprint(verbatim(w), erase)
	}()
	return func() {
		cancel()
		<-ended
	}
}
