package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/connect"
)

// withLines returns a cluster whose topic t has 2000 records, each of which prints as 100 bytes.
func withLines(t *testing.T) *clitest.Kafka {
	t.Helper()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	var lines strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&lines, "%099d\n", i)
	}
	k.Must(lines.String(), "produce", "t")
	return k
}

func TestGroupCommitsOnlyWrittenRecords(t *testing.T) {
	t.Parallel()
	k := withLines(t)
	for group, test := range map[string]struct {
		out  io.Writer
		code cli.ExitCode
		next string
	}{
		"full":       {clitest.FullAfter(0, syscall.ENOSPC), cli.ExitFailed, "0"},
		"fills":      {clitest.FullAfter(50_000, syscall.ENOSPC), cli.ExitFailed, "328"},
		"readerDies": {clitest.FullAfter(50_000, syscall.EPIPE), cli.ExitReaderGone, "328"},
	} {
		stderr, code := k.With(t.Context(), cli.Streams{Out: test.out}, "consume", "t", "-e", "-g", group)
		if code != test.code {
			t.Errorf("%s: exit code %d: %s", group, code, stderr)
		}
		if next := k.Must("", "consume", "t", "-g", group, "-n", "1", "-f", "%o"); next != test.next {
			t.Errorf("%s: the group goes on at offset %s, want %s", group, next, test.next)
		}
	}
}

func TestInterruptEndsAConsumerWhoseReaderIsStuck(t *testing.T) {
	k := withLines(t)
	for flag, want := range map[string]cli.ExitCode{
		"--follow": cli.ExitOK, "--exit": cli.ExitInterrupted, "--max=1999": cli.ExitInterrupted,
	} {
		t.Run(flag, func(t *testing.T) {
			t.Parallel()
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			stuck := clitest.WriterFunc(func([]byte) (int, error) {
				interrupt()
				<-t.Context().Done()
				return 0, io.ErrClosedPipe
			})
			if stderr, code := k.With(ctx, cli.Streams{Out: stuck}, "consume", "t", flag); code != want {
				t.Errorf("exit code %d, want %d: %s", code, want, stderr)
			}
		})
	}
}

func TestIdleConsumerEndsWithItsReader(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	k.Must("one\n", "produce", "t")
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	go func() {
		_, _ = reader.Read(make([]byte, 10))
		_ = reader.Close()
	}()
	stderr, code := k.With(t.Context(), cli.Streams{Out: writer}, "consume", "t")
	if code != cli.ExitReaderGone || stderr != "" {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestOutputThatIsLostIsAFailure(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	for command, want := range map[string]string{
		"topic list": "no space", "topic describe t": "no space", "topic create u": "did its work", "cluster status": "no space",
		"topic list --help": "no space", "topic list --version": "no space", "topic export t": "no space",
		"user create ada": "`balsa user password NAME` makes another",
	} {
		stderr, code := k.With(
			t.Context(), cli.Streams{Out: clitest.FullAfter(0, syscall.ENOSPC)},
			strings.Fields(command)...)
		if code != cli.ExitFailed || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d: %s", command, code, stderr)
		}
	}
}

// namedPipe returns a pipe whose writer sends text once.
func namedPipe(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	go func() { _ = os.WriteFile(path, []byte(text), 0o600) }()
	return path
}

func TestPipesAreReadOnce(t *testing.T) {
	k := clitest.NewKafka(
		t, kfake.SeedTopics(1, "t"), kfake.EnableSASL(), kfake.Superuser(connect.SCRAM512, "admin", "secret"),
	)
	k.Must("", "produce", "t", namedPipe(t, "1\n2\n"), "--as", "admin", "--password-file", namedPipe(t, "secret"))
	if got := k.Must(
		"", "consume", "t", "-e", "--as", "admin", "--password-file", namedPipe(t, "secret"),
	); got != "1\n2\n" {
		t.Errorf("got %q", got)
	}
	stdout, stderr, _ := clitest.Balsa(
		t, "", "server", "--print-config", "--config", namedPipe(t, "rack: r1\ntopics: [orders]\n"),
	)
	if !strings.Contains(stdout, "r1") || !strings.Contains(stdout, "orders") {
		t.Errorf("a configuration from a pipe: %s%s", stdout, stderr)
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestInterruptEndsTheWaitForInput(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	for _, command := range []string{"queue ack -", "user create ada --new-password-file -", "topic import", "produce t"} {
		ctx, interrupt := context.WithCancel(t.Context())
		silent := readerFunc(func([]byte) (int, error) {
			interrupt()
			<-t.Context().Done()
			return 0, io.EOF
		})
		stderr, code := k.With(ctx, cli.Streams{In: silent}, strings.Fields(command)...)
		if code != cli.ExitInterrupted {
			t.Errorf("%s: exit code %d: %s", command, code, stderr)
		}
	}
}

func TestInterruptedProducerSendsEveryLineThatItTook(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	const input = "1\n2\n3\nfour\n5\n"
	for _, test := range []struct{ input, left string }{{input, "5\n"}, {"6\n7\n8\nni", ""}} {
		ctx, interrupt := context.WithCancel(t.Context())
		pipe := strings.NewReader(test.input)
		in := readerFunc(func(p []byte) (int, error) {
			interrupt()
			return pipe.Read(p[:min(len(p), 8)])
		})
		stderr, code := k.With(ctx, cli.Streams{In: in}, "produce", "t")
		if left, _ := io.ReadAll(pipe); code != cli.ExitInterrupted || string(left) != test.left {
			t.Errorf("exit code %d, %q is left: %s", code, left, stderr)
		}
	}
	if got := k.Must("", "consume", "t", "-e", "-f", "%v "); got != "1 2 3 four 6 7 8 " {
		t.Errorf("the topic has %q", got)
	}
}
