package queuecmd_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

// A redrive finds a dead letter behind more others than a group can lock by default.
func TestQueueRedriveFindsTheLast(t *testing.T) {
	k := clitest.NewQueues(t, kfake.BrokerConfigs(map[string]string{"group.share.partition.max.record.locks": "100"}))
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1", "--dead-letters")
	var letters []*kgo.Record
	for i := range 210 {
		letters = append(letters, letter(i, "jobs", "rejected", "no", "left"))
	}
	k.Produce(append(letters, letter(210, "jobs", "rejected", "yes", "wanted"))...)
	_, stderr, code := k.Balsa("", "queue", "redrive", "jobs", "--match-key", "yes")
	if code != cli.ExitOK || !strings.HasPrefix(stderr, "moved 1 dead letter to jobs") ||
		!strings.HasSuffix(stderr, "left 210\n") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// A dead letter without its key and value cannot be sent again.
func TestQueueRedriveTruncated(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1", "--dead-letters")
	truncated := letter(3, "jobs", "rejected", "", "")
	truncated.Key, truncated.Value = nil, nil
	truncated.Headers = append(truncated.Headers, kgo.RecordHeader{Key: "__dlq.errors.truncated", Value: []byte("true")})
	k.Produce(truncated, letter(4, "jobs", "rejected", "", "whole"))
	for _, test := range []struct{ plan, want string }{{"--plan", "1 dead letter would be moved to jobs\n"}, {"--plan=false", ", left 1\n"}} {
		k.Try("", "queue", "redrive", "jobs", test.plan).Exits(cli.ExitOK, test.want+"1 dead letter cannot be moved: ")
	}
	if got := k.Must("", "queue", "receive", "jobs", "--max", "9", "--format", `%v\n`); got != "whole\n" {
		t.Errorf("received %q", got)
	}
}
