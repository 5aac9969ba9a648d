//go:build unix

package recordcmd

import (
	"context"
	"io"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"balsa/cmd/balsa/internal/cli"
)

// watchReader calls gone if w is a pipe whose reader ends before the context does. Otherwise a
// command would learn of it only with its next write, which may be days away.
func watchReader(ctx context.Context, w io.Writer, gone context.CancelCauseFunc) {
	const pollMillis = 200
	file, ok := cli.Unwrapped(w).(*os.File)
	if !ok {
		return
	}
	if info, err := file.Stat(); err != nil || info.Mode()&os.ModeNamedPipe == 0 {
		return
	}
	pipe := []unix.PollFd{{Fd: int32(file.Fd())}} // errors and hang-ups are reported without asking
	for ctx.Err() == nil {
		if n, _ := unix.Poll(pipe, pollMillis); n > 0 {
			if pipe[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0 {
				gone(syscall.EPIPE)
			}
			return
		}
	}
}
