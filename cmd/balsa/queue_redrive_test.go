package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
)

// A redrive finds a dead letter behind more others than a group can lock by default.
func TestQueueRedriveFindsTheLast(t *testing.T) {
	k := newQueues(t, kfake.BrokerConfigs(map[string]string{"group.share.partition.max.record.locks": "100"}))
	k.must("", "queue", "create", "jobs", "-p", "1", "-r", "1", "--dead-letters")
	var letters []*kgo.Record
	for i := range 210 {
		letters = append(letters, letter(i, "jobs", "rejected", "no", "left"))
	}
	k.produce(append(letters, letter(210, "jobs", "rejected", "yes", "wanted"))...)
	_, stderr, code := k.balsa("", "queue", "redrive", "jobs", "--match-key", "yes")
	if code != cli.ExitOK || !strings.HasPrefix(stderr, "moved 1 dead letter to jobs") ||
		!strings.HasSuffix(stderr, "left 210\n") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// A dead letter without its key and value cannot be sent again.
func TestQueueRedriveTruncated(t *testing.T) {
	k := newQueues(t)
	k.must("", "queue", "create", "jobs", "-p", "1", "-r", "1", "--dead-letters")
	truncated := letter(3, "jobs", "rejected", "", "")
	truncated.Key, truncated.Value = nil, nil
	truncated.Headers = append(truncated.Headers, kgo.RecordHeader{Key: "__dlq.errors.truncated", Value: []byte("true")})
	k.produce(truncated, letter(4, "jobs", "rejected", "", "whole"))
	for _, test := range []struct{ plan, want string }{{"--plan", "1 dead letter would be moved to jobs\n"}, {"--plan=false", ", left 1\n"}} {
		k.try("", "queue", "redrive", "jobs", test.plan).exits(cli.ExitOK, test.want+"1 dead letter cannot be moved: ")
	}
	if got := k.must("", "queue", "receive", "jobs", "--max", "9", "--format", `%v\n`); got != "whole\n" {
		t.Errorf("received %q", got)
	}
}
