package cli

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strings"
)

// Confirmation is embedded by commands that ask a person before they delete data.
type Confirmation struct {
	Yes bool `short:"y" aliases:"execute" help:"Do not ask at a terminal."`
}

// ConfirmLoss asks at a terminal whether data may be deleted. A script cannot answer, so it gets a
// warning and goes on. loss names the data, such as "queue jobs with 3 messages", and is
// empty if nothing is lost.
func (c *Confirmation) ConfirmLoss(ctx context.Context, std *Streams, loss string) error {
	switch {
	case c.Yes, loss == "":
		return nil
	case std.Typed:
		return Confirm(ctx, std, "delete "+loss+"?")
	}
	Warnf(std, "deleting %s", loss)
	return nil
}

// Confirm asks a question, and fails unless the answer is yes.
func Confirm(ctx context.Context, std *Streams, question string) error {
	fmt.Fprintf(std.Err, "%s [y/N] ", question)
	answer, _ := Interruptible(ctx, func() (string, error) { return bufio.NewReader(std.In).ReadString('\n') })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer))) {
		return Failf("", "not confirmed, nothing was changed")
	}
	return nil
}
