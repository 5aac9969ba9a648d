package cli

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"syscall"
	"time"
)

const (
	tailBytes    = 4 << 10
	maxPipeBytes = 1 << 20 // the most that a pipe holds
)

// Tail passes the output of a child process on, and keeps its end.
type Tail struct {
	Pipe *os.File // for the child to write to

	from   *os.File
	to     io.Writer
	end    []byte
	copied chan error // gets the error that ends pass
}

// NewTail starts to copy a new pipe to a stream. The caller must call LastLine.
func NewTail(to io.Writer) (*Tail, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	t := &Tail{Pipe: w, from: r, to: to, copied: make(chan error, 1)}
	go func() { t.copied <- t.pass() }()
	return t, nil
}

// pass copies until the pipe ends, or until its deadline.
func (t *Tail) pass() error {
	for buffer := make([]byte, tailBytes); ; {
		n, err := t.from.Read(buffer)
		if err != nil {
			return err
		}
		t.write(buffer[:n])
	}
}

func (t *Tail) write(b []byte) {
	t.end = append(t.end, b...)
	t.end = t.end[max(0, len(t.end)-tailBytes):]
	_, _ = t.to.Write(b) // a closed stream must not block the child
}

// drain copies the bytes that are in the pipe now, without waiting. It returns false if the pipe
// has not ended behind them.
func (t *Tail) drain() (ended bool) {
	raw, err := t.from.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // the pipe is open, and does not block
		buffer := make([]byte, tailBytes)
		for range maxPipeBytes / tailBytes {
			n, _ := syscall.Read(int(fd), buffer)
			if ended = n == 0; n <= 0 {
				return
			}
			t.write(buffer[:n])
		}
	})
	return ended
}

var colours = regexp.MustCompile(`\x1b\[[0-9;]*m`)

// LastLine returns the last line with text, without its colours, after the child has ended.
func (t *Tail) LastLine() string {
	_ = t.Pipe.Close()
	defer func() { _ = t.from.Close() }()
	_ = t.from.SetReadDeadline(time.Now())
	if err := <-t.copied; !errors.Is(err, io.EOF) && !t.drain() {
		// A background process still has the pipe. It would die of SIGPIPE when this process ends.
		cat := exec.Command("cat")
		cat.Stdin, cat.Stdout, cat.SysProcAttr = t.from, t.to, &syscall.SysProcAttr{Setpgid: true}
		if cat.Start() == nil {
			go func() { _ = cat.Wait() }()
		}
	}
	end := bytes.TrimSpace(colours.ReplaceAll(t.end, nil))
	return string(bytes.TrimSpace(end[bytes.LastIndexAny(end, "\r\n")+1:]))
}
