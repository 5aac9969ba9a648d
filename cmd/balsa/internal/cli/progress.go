package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"balsa/internal/timers"
)

// ProgressInterval is the time between two reports of progress. Shorter work prints none.
const ProgressInterval = 2 * time.Second

// ShowProgress reports the progress of long work until stop is called. At a terminal each report
// replaces the one before.
func ShowProgress(ctx context.Context, w io.Writer, report func() string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		format, erase := "%s\n", ""
		if IsTerminal(w) {
			format, erase = "%s\x1b[K\r", "\x1b[K"
		}
		timers.Every(ctx, ProgressInterval, func() { fmt.Fprintf(Verbatim(w), format, report()) })
		fmt.Fprint(Verbatim(w), erase)
	}()
	return func() {
		cancel()
		<-ended
	}
}
