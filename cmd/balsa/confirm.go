package main

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// countPatience limits the time for counting the data of a question. Data without a leader can still
// be deleted.
const countPatience = 2 * time.Second

// confirmation is embedded by commands that ask a person before they delete data.
type confirmation struct {
	Yes bool `short:"y" aliases:"execute" help:"Do not ask at a terminal."`
}

// confirmLoss asks at a terminal whether data may be deleted. A script cannot answer, so it gets a
// warning and goes on. loss names the data, such as "queue jobs with 3 messages", and is
// empty if nothing is lost.
func (c *confirmation) confirmLoss(ctx context.Context, std *streams, loss string) error {
	switch {
	case c.Yes, loss == "":
		return nil
	case std.typed:
		return confirm(ctx, std, "delete "+loss+"?")
	}
	warnf(std, "deleting %s", loss)
	return nil
}

// lossOf names something with the number of messages or records in it, for confirmLoss. A negative
// number is unknown, as while a partition has no leader. Then data may be lost, too.
func lossOf(what string, n int64, unit string) string {
	switch {
	case n < 0:
		return what + " with all its " + unit + "s"
	case n > 0:
		return what + " with " + plural(n, unit)
	}
	return ""
}

// addKnown adds two counts. If one is unknown (negative), the sum is -1.
func addKnown(a, b int64) int64 {
	if a < 0 || b < 0 {
		return -1
	}
	return a + b
}

// confirm asks a question, and fails unless the answer is yes.
func confirm(ctx context.Context, std *streams, question string) error {
	fmt.Fprintf(std.err, "%s [y/N] ", question)
	answer, _ := interruptible(ctx, func() (string, error) { return bufio.NewReader(std.in).ReadString('\n') })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer))) {
		return failf("", "not confirmed, nothing was changed")
	}
	return nil
}

// warnf prints a warning on standard error.
func warnf(std *streams, format string, args ...any) {
	fmt.Fprintf(std.err, "balsa: warning: "+format+"\n", args...)
}
