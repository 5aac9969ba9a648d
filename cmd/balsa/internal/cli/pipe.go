package cli

import (
	"context"
	"io"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"balsa/internal/safetext"
)

// Pipe is an output that holds bytes until its reader takes them: a pipe or a socket. A write to it
// succeeds although the reader may never get there. So a command commits or acknowledges only the
// bytes that are Taken. A Pipe is not safe for concurrent use.
type Pipe struct {
	w      io.Writer
	fd     int
	socket bool

	written, taken int64
	broken         bool // a write has failed
}

// PipeOf returns the Pipe that writes to w, or nil if w is a file, a terminal or anything else.
func PipeOf(w io.Writer) *Pipe {
	file, ok := Unwrapped(w).(*os.File)
	if !ok {
		return nil
	}
	info, err := file.Stat()
	if err != nil || info.Mode()&(os.ModeNamedPipe|os.ModeSocket) == 0 {
		return nil
	}
	return &Pipe{w: Verbatim(w), fd: int(file.Fd()), socket: info.Mode()&os.ModeSocket != 0}
}

// Write writes bytes as they are.
func (p *Pipe) Write(b []byte) (int, error) {
	n, err := p.w.Write(b)
	p.written, p.broken = p.written+int64(n), p.broken || err != nil
	return n, err
}

// Guarded returns the pipe with the escapes of Streams.Guarded.
func (p *Pipe) Guarded() io.Writer { return safetext.LineWriter{W: p} }

// Taken returns how many of the written bytes the reader has certainly read.
func (p *Pipe) Taken() int64 {
	unread, err := unreadBytes(p.fd, p.socket)
	switch {
	case err != nil && !p.broken: // the system does not tell, and waiting would never end
		p.taken = p.written
	case err == nil && countSurvives(p.socket, p.broken, p.poll(0)):
		p.taken = max(p.taken, p.written-int64(unread))
	}
	return p.taken
}

// poll waits for the end of the reader, and returns the events that show it.
func (p *Pipe) poll(millis int) int16 {
	fds := []unix.PollFd{{Fd: int32(p.fd)}} // errors and hang-ups are reported without asking
	_, _ = unix.Poll(fds, millis)
	return fds[0].Revents & (unix.POLLERR | unix.POLLHUP | unix.POLLNVAL)
}

// The pauses between two looks at a pipe. No event tells that a pipe has become empty.
const shortestPause, longestPause = 50 * time.Microsecond, 20 * time.Millisecond

// Drain waits until the reader has taken all, and passes each result of Taken to progress. It returns
// syscall.EPIPE if the reader ends before that. After the end of ctx it waits only for a moment.
func (p *Pipe) Drain(ctx context.Context, progress func(taken int64)) error {
	var interrupted time.Time
	for pause := shortestPause; ; pause = min(2*pause, longestPause) {
		gone := p.broken || p.poll(0) != 0 // first: the reader may take the rest, and then end
		progress(p.Taken())
		switch {
		case p.taken == p.written:
			return nil
		case gone:
			return syscall.EPIPE
		case ctx.Err() == nil:
		case interrupted.IsZero():
			interrupted = time.Now()
		case time.Since(interrupted) > outputGrace:
			return ctx.Err()
		}
		time.Sleep(pause)
	}
}

// Watch calls gone if the reader ends before the context does. Otherwise a command would learn of it
// only with its next write, which may be days away. It may run beside the other methods.
func (p *Pipe) Watch(ctx context.Context, gone context.CancelCauseFunc) {
	const pollMillis = 200
	for ctx.Err() == nil {
		if p.poll(pollMillis) != 0 {
			gone(syscall.EPIPE)
			return
		}
	}
}
