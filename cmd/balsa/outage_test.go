package main

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/commands"
	"balsa/protocol"
	"balsa/protocol/tagged"
)

// silence makes the cluster leave all further requests of some kinds unanswered. The channel is closed
// at the first one.
func silence(k *clitest.Kafka, keys ...kmsg.Key) <-chan struct{} {
	asked := make(chan struct{})
	first := sync.OnceFunc(func() { close(asked) })
	for _, key := range keys {
		k.Cluster.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			k.Cluster.KeepControl()
			first()
			return nil, nil, true
		})
	}
	return asked
}

// endless is an input that never ends.
type endless string

func (e endless) Read(p []byte) (int, error) { return copy(p, e), nil }

func TestProduceEndsWhenNothingAnswers(t *testing.T) {
	t.Parallel()
	open, _ := io.Pipe()
	t.Cleanup(func() { _ = open.Close() })
	for name, c := range map[string]struct {
		input     io.Reader
		flag      string
		interrupt bool
		want      string
	}{
		"full buffer":      {endless("x\n"), "--idempotent", false, "not sent: everything from line "},
		"not idempotent":   {endless("x\n"), "--no-idempotent", false, "not sent: everything from line "},
		"json":             {endless(`{"value":"x"}` + "\n"), "--input=json", false, "not sent: everything from line "},
		"waits for a line": {io.MultiReader(strings.NewReader("x\n"), open), "-q", false, "everything from line 2 "},
		"interrupted":      {endless("x\n"), "--delivery-timeout=1h", true, "not sent: everything from line "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
			asked := silence(k, kmsg.Produce)
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			want := cli.ExitFailed
			if c.interrupt {
				want = cli.ExitInterrupted
				go func() { <-asked; interrupt() }()
			}
			var out clitest.LockedBuffer
			args := []string{"produce", "t", "--brokers", k.Brokers, "--delivery-timeout=1s", c.flag}
			code := commands.Run(ctx, args, &cli.Streams{In: c.input, Out: &out, Err: &out})
			clitest.Expect(t, "", out.String(), code, want, c.want, "from line 1 of standard input on may be stored")
		})
	}
}

func TestBenchEndsWhenNothingAnswers(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	silence(k, kmsg.Produce)
	k.Try("", "bench", "produce", "--topic", "t", "--timeout", "1s").Exits(cli.ExitFailed, "no broker has acknowledged")
}

func TestReadersEndWhenNothingAnswers(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"consume", "t", "--exit"}, {"bench", "consume", "--topic", "t"}} {
		t.Run(args[0], func(t *testing.T) {
			t.Parallel()
			k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
			k.Must("a\n", "produce", "t")
			fetched := silence(k, kmsg.Fetch)
			k.Cluster.ControlKey(kmsg.ListOffsets.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				k.Cluster.KeepControl()
				select {
				case <-fetched:
					return nil, nil, true
				default:
					return nil, nil, false
				}
			})
			k.Try("", append(args, "--timeout", "1s")...).Fails("not read: t-0 from offset 0")
		})
	}
}

// silenceRegistry makes the cluster leave the question for its schema registry unanswered. The channel is closed
// at the first one.
func silenceRegistry(k *clitest.Kafka) <-chan struct{} {
	asked := make(chan struct{})
	first := sync.OnceFunc(func() { close(asked) })
	k.Cluster.ControlKey(kmsg.ApiVersions.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		versions, ok := req.(*kmsg.ApiVersionsRequest)
		if !ok || !protocol.HasTag(&versions.UnknownTags, tagged.HasRegistry) {
			return nil, nil, false
		}
		first()
		return nil, nil, true
	})
	return asked
}

func TestMemberEndsWhileItsJoinIsUnanswered(t *testing.T) {
	t.Parallel()
	for name, early := range map[string]bool{"while it reads": false, "while it asks for the registry": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
			unanswered := []<-chan struct{}{silence(k, kmsg.JoinGroup)}
			if early {
				unanswered = append(unanswered, silenceRegistry(k))
			}
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			out, ended := clitest.Background(
				ctx, "consume", "t", "--group", "g", "--timeout", "3s", "--brokers", k.Brokers,
			)
			for _, asked := range unanswered {
				select {
				case <-asked:
				case <-ended: // by its timeout, on a slow machine
					return
				}
			}
			interrupt()
			select {
			case <-ended:
			case <-time.After(50 * time.Second): // the client gives up a join after a minute
				t.Fatalf("the command waits for its join: %s", out)
			}
		})
	}
}

func TestFailedLeaveHidesNoCause(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	silence(k, kmsg.JoinGroup)
	k.Try("", "consume", "t", "--group", "g", "--timeout", "3s", "--schema-registry", "ftp://localhost").
		Exits(cli.ExitUsage, "--schema-registry")
}

func TestUnansweredChangeIsReported(t *testing.T) {
	t.Parallel()
	const unknown = "that change may be made or not"
	k := clitest.NewKafka(t)
	silence(k, kmsg.CreateTopics, kmsg.ListGroups)
	k.Try("", "topic", "create", "t", "--timeout", "1s").Exits(cli.ExitUnreachable, unknown)
	if _, stderr, code := k.Balsa("", "group", "list", "--timeout", "1s"); code == cli.ExitOK ||
		strings.Contains(stderr, unknown) || strings.Contains(stderr, "context") {
		t.Errorf("a command that only reads: exit code %d, %s", code, stderr)
	}
	_, stderr, _ := clitest.NewKafka(t).Balsa("", "topic", "create", "t", "--replicas", "9")
	if strings.Contains(stderr, unknown) {
		t.Errorf("a refused change: %s", stderr)
	}
}

func TestInterruptedStatusGivesNoVerdict(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t)
	asked := silence(k, kmsg.DescribeLogDirs)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	out, ended := clitest.Background(ctx, "cluster", "status", "--timeout", "1h", "--brokers", k.Brokers)
	<-asked
	interrupt()
	if code := <-ended; code != cli.ExitInterrupted {
		t.Errorf("exit code %d: %s", code, out)
	}
}
