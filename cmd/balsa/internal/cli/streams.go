package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"golang.org/x/term"

	"balsa/internal/safetext"
)

// This file has the standard streams of a command. They escape names that could steer a terminal,
// and notice output that was lost.

// Streams are the three standard streams, replaced in tests.
type Streams struct {
	In  io.Reader
	Out io.Writer
	Err io.Writer

	Typed bool // a person types the input and reads the errors
}

// ProcessStreams returns the streams of this process.
func ProcessStreams() *Streams {
	return &Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Typed: IsTerminal(os.Stdin) && IsTerminal(os.Stderr)}
}

// Guarded returns the streams that commands get. Their outputs take each call of fmt.Fprintf for one
// line, and escape all other line ends and control characters. So a command can print any name, and
// needs a call for each line. failure returns the first error of standard output.
func (s *Streams) Guarded(ctx context.Context) (guarded *Streams, failure func() error) {
	out := &checkedOutput{w: s.Out, interrupted: ctx.Done()}
	return &Streams{In: s.In, Out: safetext.LineWriter{W: out}, Err: safetext.LineWriter{W: s.Err}, Typed: s.Typed}, out.failure
}

// Verbatim returns the writer behind a guarded stream. It is for the payloads of records, for the
// program's own pages, and for formats that have their own escapes.
func Verbatim(w io.Writer) io.Writer {
	if guard, ok := w.(safetext.LineWriter); ok {
		return guard.W
	}
	return w
}

// Unwrapped returns a stream as the process got it, to ask the system about it or to pass it to a
// child process.
func Unwrapped(w io.Writer) io.Writer {
	if checked, ok := Verbatim(w).(*checkedOutput); ok {
		return checked.w
	}
	return Verbatim(w)
}

// IsTerminal reports whether a reader or writer is a terminal.
func IsTerminal(stream any) bool {
	if w, ok := stream.(io.Writer); ok {
		stream = Unwrapped(w)
	}
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// outputGrace is how long a write may still take after an interrupt.
const outputGrace = time.Second

// checkedOutput is standard output. It remembers its first error, so that a command fails even if it
// ignores the result of a print. After an interrupt it gives up a write that its reader does not take.
type checkedOutput struct {
	w           io.Writer
	interrupted <-chan struct{}

	mu  sync.Mutex // serialises writes, and guards err
	err error
}

// Write fails at once after an earlier error, so the output has no gap.
func (o *checkedOutput) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil {
		o.err = o.write(bytes.Clone(p)) // a write that is given up goes on reading its bytes
	}
	if o.err != nil {
		return 0, o.err
	}
	return len(p), nil
}

func (o *checkedOutput) write(p []byte) error {
	written := make(chan error, 1)
	go func() {
		_, err := o.w.Write(p)
		written <- err
	}()
	select {
	case err := <-written:
		return err
	case <-o.interrupted:
	}
	select {
	case err := <-written:
		return err
	case <-time.After(outputGrace):
		return context.Canceled
	}
}

// failure returns the first error of a write.
func (o *checkedOutput) failure() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.err
}

// Interruptible returns the result of read, or the context's error if that ends first. A context
// cannot stop a read from a pipe or a terminal, so read then goes on until the process ends.
func Interruptible[T any](ctx context.Context, read func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := read()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		var none T
		return none, ctx.Err()
	}
}

// Warnf prints a warning on standard error.
func Warnf(std *Streams, format string, args ...any) {
	fmt.Fprintf(std.Err, "balsa: warning: "+format+"\n", args...)
}

// Interrupts returns the signals that end a command gracefully. SIGHUP is one of them, unless nohup
// has made the process ignore it.
func Interrupts() []os.Signal {
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}
