// Package ask asks the person at the terminal for a secret, or whether data may be deleted.
package ask

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/stdio"
)

// Confirmation is embedded by commands that ask a person before they delete data.
type Confirmation struct {
	Yes bool `short:"y" aliases:"execute" help:"Do not ask at a terminal."`
}

// ConfirmLoss asks at a terminal whether data may be deleted. A script cannot answer, so it gets a
// warning and goes on. loss names the data, such as "queue jobs with 3 messages", and is
// empty if nothing is lost.
func (c *Confirmation) ConfirmLoss(ctx context.Context, std *stdio.Streams, loss string) error {
	switch {
	case c.Yes, loss == "":
		return nil
	case std.Typed:
		return Confirm(ctx, std, "delete "+loss+"?")
	}
	stdio.Warnf(std, "deleting %s", loss)
	return nil
}

// Confirm asks a question, and fails unless the answer is yes.
func Confirm(ctx context.Context, std *stdio.Streams, question string) error {
	fmt.Fprintf(std.Err, "%s [y/N] ", question)
	answer, _ := stdio.Interruptible(ctx, func() (string, error) { return bufio.NewReader(std.In).ReadString('\n') })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer))) {
		return exit.Failf("", "not confirmed, nothing was changed")
	}
	return nil
}
