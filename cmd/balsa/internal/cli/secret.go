package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"

	"golang.org/x/term"

	"balsa/internal/safetext"
)

// AskSecret asks at the terminal, even if standard input has other data.
func AskSecret(question string) (string, error) {
	terminal, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return "", errors.New("there is no terminal to ask at")
	}
	defer func() { _ = terminal.Close() }()
	// An interrupt ends the question, and must not leave the terminal without its echo.
	ctx, stop := signal.NotifyContext(context.Background(), Interrupts()...)
	defer stop()
	fd := int(terminal.Fd())
	if state, err := term.GetState(fd); err == nil {
		defer func() { _ = term.Restore(fd, state) }()
	}
	fmt.Fprint(terminal, safetext.Line(question)+": ")
	secret, err := Interruptible(ctx, func() ([]byte, error) { return term.ReadPassword(fd) })
	fmt.Fprintln(terminal)
	if err == nil && len(secret) == 0 {
		err = errors.New("nothing was typed")
	}
	return string(secret), err
}
