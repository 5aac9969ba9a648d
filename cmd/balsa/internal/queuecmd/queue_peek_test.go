package queuecmd_test

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

// peek must not wait for messages that were deleted after it has read the end offsets.
func TestQueuePeekDeleted(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("", "queue", "send", "jobs", "one", "two")
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Cluster.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	done := false
	k.Cluster.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		if !done {
			done = true
			k.Cluster.SleepControl(func() {
				all := kadm.Offsets{}
				all.AddOffset("jobs", 0, 2, -1)
				if _, err := kadm.NewClient(client).DeleteRecords(context.Background(), all); err != nil {
					t.Error(err)
				}
			})
		}
		return nil, nil, false
	})
	_, stderr, code := k.Balsa("", "queue", "peek", "jobs")
	if code != cli.ExitOK || stderr != "no messages\n" || !done {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}
