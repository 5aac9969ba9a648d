package recordcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"balsa/cmd/balsa/internal/cli"
)

// inputSize returns the bytes of all input, or 0 if a part of it is a pipe or a terminal. It fails if
// a file cannot be read, before anything is sent. It opens no file, because closing a named pipe
// would end the pipe's writer.
func inputSize(files []string, stdin io.Reader) (int64, error) {
	total, known := int64(0), true
	for _, name := range files {
		var info os.FileInfo
		if name != "-" {
			if err := unix.Access(name, unix.R_OK); err != nil {
				return 0, cli.Usagef("", "open %s: %w", name, err)
			}
			info, _ = os.Stat(name)
		} else if file, ok := stdin.(*os.File); ok {
			info, _ = file.Stat()
		}
		switch {
		case info != nil && info.IsDir():
			return 0, cli.Usagef("", "%s is a directory", name)
		case info != nil && info.Mode().IsRegular():
			total += info.Size()
		default:
			known = false
		}
	}
	if !known {
		return 0, nil
	}
	return total, nil
}

// openInput opens a file, or standard input for "-". The returned name is for messages.
func openInput(ctx context.Context, name string, stdin io.Reader) (io.ReadCloser, string, error) {
	if name == "-" {
		return io.NopCloser(stdin), "standard input", nil
	}
	// Opening a named pipe waits for its writer.
	file, err := cli.Interruptible(ctx, func() (*os.File, error) { return os.Open(name) })
	return file, name, err
}

// sendFiles sends one file after the other. total is their size, or 0 if that is unknown.
func (c *ProduceCmd) sendFiles(
	ctx context.Context, sender *Sender, std *cli.Streams, total int64, headers []kgo.RecordHeader,
) error {
	var read atomic.Int64
	// The log of a pipeline that never ends gets no progress.
	if !c.Quiet && !c.JSON() && (total > 0 || cli.IsTerminal(std.Err) && !std.Typed) {
		defer cli.ShowProgress(ctx, std.Err, func() string { return sender.tally.progress(read.Load(), total) })()
	}
	for _, name := range c.Files {
		input, name, err := openInput(ctx, name, std.In)
		if err != nil {
			sender.tally.stopAt(Place{Input: name})
			return err
		}
		err = sender.SendInput(ctx, name, countingReader{input, &read}, headers)
		_ = input.Close()
		if err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
	}
	return nil
}

type countingReader struct {
	io.Reader
	count *atomic.Int64
}

func (r countingReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.count.Add(int64(n))
	return n, err
}
