package recordcmd_test

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/recordcmd"
)

// The last stable record is aborted, and its marker lies behind an open transaction.
func TestReadingEndsAtAnAbortedRecord(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "topic", "create", "t", "-p", "2")
	transact(k, "t", "committed", kgo.TryCommit)
	aborted := begin(k, "t", "aborted")
	begin(k, "t", "open")
	if err := aborted.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	if got := k.Must("", "consume", "t", "-e", "--committed"); got != "committed\n" {
		t.Errorf("got %q", got)
	}
}

func TestNewGroupEndsIfItStartsAtTheEnd(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	k.Produce(&kgo.Record{Topic: "t", Value: []byte("old")})
	for from, want := range map[string]string{"end": "", "1h": "", "end-1": "old\n"} {
		if got := k.Must("", "consume", "t", "-e", "-g", from, "--from", from); got != want {
			t.Errorf("--from %s: got %q", from, got)
		}
	}
}

func TestExportGivesUpOnASilentCluster(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	k.Must("x\n", "produce", "t")
	k.Cluster.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		return nil, io.EOF, true
	})
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	c := recordcmd.ConsumeCmd{
		Connection:  connect.Connection{Brokers: strings.Split(k.Brokers, ","), Timeout: 5 * time.Second},
		Topics:      []string{"t"},
		IdleTimeout: time.Millisecond,
	}
	err := c.Read(ctx, io.Discard, recordcmd.PrintJSON, recordcmd.Position{}, false)
	if err == nil || !strings.Contains(err.Error(), "no record came") {
		t.Errorf("got %v", err)
	}
}
