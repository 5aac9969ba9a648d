package cli

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strings"
)

// Confirmation is embedded by commands that need consent before they delete data.
type Confirmation struct {
	Yes bool `short:"y" aliases:"execute" help:"Do not ask. Without a terminal, only this flag lets data be deleted."`
}

// ConfirmLoss is Consent for a deletion. loss names the data, such as "queue jobs with 3 messages",
// and is empty if nothing is lost.
func (c *Confirmation) ConfirmLoss(ctx context.Context, std *Streams, loss string) error {
	if loss == "" {
		return nil
	}
	return c.Consent(ctx, std, "delete "+loss)
}

// Consent fails unless the flag or a person at a terminal allows an action, such as "delete topic a".
func (c *Confirmation) Consent(ctx context.Context, std *Streams, action string) error {
	switch {
	case c.Yes:
		return nil
	case std.Typed:
		return Confirm(ctx, std, action+"?")
	}
	return Usagef("there is no terminal to ask at: add --yes to do it", "nothing was changed: this would %s", action)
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
