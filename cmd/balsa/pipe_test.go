package main

import (
	"io"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
)

// intoReader runs a command whose reader takes one line of two bytes, and ends when a second has begun.
func (k *kafka) intoReader(kind string, args ...string) {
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
	if stderr, code := k.with(k.Context(), cli.Streams{Out: w}, args...); code != cli.ExitReaderGone {
		k.Errorf("%s: exit code %d: %s", kind, code, stderr)
	}
}

func TestOnlyWhatAReaderHasTakenIsFinished(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	kinds := []string{"pipe"}
	if runtime.GOOS == "linux" {
		kinds = append(kinds, "socket")
	}
	for _, kind := range kinds {
		k.must("", "topic", "create", kind, "-p", "1")
		k.must("a\nb\nc\n", "produce", kind)
		k.intoReader(kind, "consume", kind, "--group", kind, "--exit")
		if rest := k.must("", "consume", kind, "--group", kind, "--exit"); rest != "b\nc\n" {
			t.Errorf("%s: the group then reads %q", kind, rest)
		}

		jobs := kind + "-jobs"
		k.must("", "queue", "create", jobs, "-p", "1")
		k.must("", "queue", "send", jobs, "a", "b", "c")
		receive := []string{"queue", "receive", jobs, "--ack", "--max", "9", "--wait", "5s", "--format"}
		k.intoReader(kind, append(receive, `%v\n`)...)
		if rest := k.must("", append(receive, `%v%d `)...); rest != "b1 c1 " {
			t.Errorf("%s: the queue then delivers %q", kind, rest)
		}
	}
}

func TestConsumeLeavesOutAbortedRecords(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.must("", "topic", "create", "t", "-p", "1")
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(k.brokers, ",")...), kgo.TransactionalID("x"))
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
		if got := k.must("", strings.Fields("consume t --max 1 "+flag)...); got != want {
			t.Errorf("%q: got %q", flag, got)
		}
	}
}

func TestExportReplacesOnlyAnExport(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.must("a\n", "produce", "t")
	k.try("", "topic", "export", "t", writeFile(t, "archive.key", "AGE-SECRET-KEY-1\n")).
		exits(cli.ExitUsage, "is no export of a topic")
	file := writeFile(t, "t.jsonl.zst", "")
	k.must("", "topic", "export", "t", file)
	k.must("", "topic", "export", "t", file)
}
