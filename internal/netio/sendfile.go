package netio

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// This file copies byte ranges of files to network connections without passing them through this
// process.

// maxSendFileChunk bounds one sendfile call, so that the connection's deadline is checked now and
// then.
const maxSendFileChunk = 1 << 20

// SendFile sends n bytes of src from pos to w, and returns the number of bytes sent. It uses
// sendfile(2) if src is an *os.File and w a TCP or Unix connection, and a buffer otherwise. The
// error is io.ErrUnexpectedEOF if src is too short. Write deadlines of w apply. SendFile does not
// use the file's own position, so one file can be copied several times at once.
func SendFile(w io.Writer, src io.ReaderAt, pos, n int64) (int64, error) {
	f, isFile := src.(*os.File)
	var sc syscall.Conn
	switch c := w.(type) {
	case *net.TCPConn:
		sc = c
	case *net.UnixConn:
		sc = c
	}
	if !isFile || sc == nil {
		return copyBuffered(w, src, pos, n)
	}
	rc, err := sc.SyscallConn()
	if err != nil {
		return 0, fmt.Errorf("sendfile: %w", err)
	}
	in := int(f.Fd())
	var sent int64
	var opErr error
	err = rc.Write(func(out uintptr) bool {
		for sent < n {
			off := pos + sent
			k, err := unix.Sendfile(int(out), in, &off, int(min(n-sent, maxSendFileChunk)))
			sent += int64(max(k, 0)) // with EAGAIN or EINTR, BSDs return the bytes sent so far, and Linux -1
			switch {
			case err == nil && k == 0:
				opErr = io.ErrUnexpectedEOF
				return true
			case err == nil:
			case errors.Is(err, unix.EINTR):
			case errors.Is(err, unix.EAGAIN):
				return false
			default:
				opErr = os.NewSyscallError("sendfile", err)
				return true
			}
		}
		return true
	})
	if opErr != nil {
		err = opErr
	}
	return sent, err
}

// SendFileBytes is a source in memory.
type SendFileBytes []byte

// ReadAt implements io.ReaderAt.
func (b SendFileBytes) ReadAt(p []byte, off int64) (int, error) {
	if off < 0 || off > int64(len(b)) {
		return 0, io.EOF
	}
	n := copy(p, b[off:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func copyBuffered(w io.Writer, src io.ReaderAt, pos, n int64) (int64, error) {
	if b, ok := src.(SendFileBytes); ok { // io.Copy would allocate 32 KiB even for a few bytes
		if pos < 0 || n < 0 || pos > int64(len(b)) {
			return 0, io.ErrUnexpectedEOF
		}
		b = b[pos:]
		sent, err := w.Write(b[:min(n, int64(len(b)))])
		if err == nil && int64(sent) < n {
			err = io.ErrUnexpectedEOF
		}
		return int64(sent), err
	}
	sent, err := io.Copy(w, io.NewSectionReader(src, pos, n))
	if err == nil && sent < n {
		err = io.ErrUnexpectedEOF
	}
	return sent, err
}
