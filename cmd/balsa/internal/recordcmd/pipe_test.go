package recordcmd_test

import (
	"io"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

// intoReader runs a command whose reader takes one line of two bytes, and ends when a second has begun.
func intoReader(k *clitest.Kafka, kind string, args ...string) {
	k.Helper()
	r, w, err := os.Pipe()
	if kind == "socket" {
		_, _ = r.Close(), w.Close()
		var fds [2]int
		syscall.ForkLock.RLock() // a child of another test must not keep the reader's end open
		fds, err = syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
		syscall.CloseOnExec(fds[0])
		syscall.ForkLock.RUnlock()
		r, w = os.NewFile(uintptr(fds[0]), "r"), os.NewFile(uintptr(fds[1]), "w")
	}
	if err != nil {
		k.Fatal(err)
	}
	defer w.Close()
	go func() {
		_, _ = io.ReadFull(r, make([]byte, 3))
		r.Close()
	}()
	if stderr, code := k.With(k.Context(), cli.Streams{Out: w}, args...); code != cli.ExitReaderGone {
		k.Errorf("%s: exit code %d: %s", kind, code, stderr)
	}
}

func TestOnlyWhatAReaderHasTakenIsFinished(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	kinds := []string{"pipe"}
	if runtime.GOOS == "linux" {
		kinds = append(kinds, "socket")
	}
	for _, kind := range kinds {
		k.Must("", "topic", "create", kind, "-p", "1")
		k.Must("a\nb\nc\n", "produce", kind)
		intoReader(k, kind, "consume", kind, "--group", kind, "--exit")
		if rest := k.Must("", "consume", kind, "--group", kind, "--exit"); rest != "b\nc\n" {
			t.Errorf("%s: the group then reads %q", kind, rest)
		}

		jobs := kind + "-jobs"
		k.Must("", "queue", "create", jobs, "-p", "1")
		k.Must("", "queue", "send", jobs, "a", "b", "c")
		receive := []string{"queue", "receive", jobs, "--ack", "--max", "9", "--wait", "5s", "--format"}
		intoReader(k, kind, append(receive, `%v\n`)...)
		if rest := k.Must("", append(receive, `%v%d `)...); rest != "b1 c1 " {
			t.Errorf("%s: the queue then delivers %q", kind, rest)
		}
	}
}

func TestConsumeLeavesOutAbortedRecords(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "topic", "create", "t", "-p", "1")
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(k.Brokers, ",")...), kgo.TransactionalID("x"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, value := range []string{"aborted", "committed"} {
		err := client.BeginTransaction()
		if err == nil {
			err = client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte(value)}).FirstErr()
		}
		if err == nil {
			err = client.EndTransaction(t.Context(), value == "committed")
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for flag, want := range map[string]string{
		"": "committed\n", "--committed": "committed\n",
		"--uncommitted": "aborted\n", "--isolation-level=read_uncommitted": "aborted\n",
	} {
		if got := k.Must("", strings.Fields("consume t --max 1 "+flag)...); got != want {
			t.Errorf("%q: got %q", flag, got)
		}
	}
}

func TestExportReplacesOnlyAnExport(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("a\n", "produce", "t")
	k.Try("", "topic", "export", "t", clitest.WriteFile(t, "archive.key", "AGE-SECRET-KEY-1\n")).
		Exits(cli.ExitUsage, "is no export of a topic")
	file := clitest.WriteFile(t, "t.jsonl.zst", "")
	k.Must("", "topic", "export", "t", file)
	k.Must("", "topic", "export", "t", file)
}
