package queuecmd_test

import (
	"encoding/json/v2"
	"slices"
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/queue"
)

func TestAlterChangesOnlyWhatIsNamed(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Says("", "queue create jobs --no-dead-letters --ordered --ttl 1h -g jobs -g audit", "created")
	k.Says("", "queue alter jobs", "name a setting")
	k.Says("", "queue alter jobs --fair --plan", "would change fair from false to true")
	k.Says("", "queue alter jobs --fair --overflow never", "queue.overflow", "!changed")
	k.Says("", "queue alter jobs --fair --ttl soon", "--ttl", "!changed")
	k.Says("", "queue alter jobs --fair --max-messages 5",
		"changed fair from false to true", "changed max-messages from unlimited to 5", "!ordered", "!ttl")
	k.Says("", "queue alter jobs --fair --ordered --ttl 60m --dead-letters none", "has these settings already")
	k.Says("", "queue alter jobs -g audit --no-ordered --ttl none --max-messages=",
		"ordered of group audit from true to false", "ttl from 1 hour to unlimited", "from 5 to unlimited")
}

func TestAlterHasAFlagForEachSetting(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs")
	var setup queue.Setup
	if err := json.Unmarshal([]byte(k.Must("", "queue", "describe", "jobs", "-o", "json")), &setup); err != nil {
		t.Fatal(err)
	}
	for _, s := range slices.Concat(setup.Settings, setup.Groups[0].Settings) {
		if out := k.Must("", "queue", "alter", "jobs", "--"+s.Name+"="+s.Value); !strings.Contains(out, "already") {
			t.Errorf("--%s=%s: %s", s.Name, s.Value, out)
		}
	}
}

func TestFullQueueIsShown(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Says("", "queue create jobs -p 1 --max-messages 2 --overflow reject-publish", "created")
	k.Says("", "queue send jobs a b c", "sent 2 messages", "queue is full")
	k.Says("", "queue stats jobs", "the queue is full, and refuses")
	k.Says("", "doctor", "jobs: the queue is full")
	k.Says("", "queue alter jobs --max-messages 3", "changed")
	k.Says("", "queue stats jobs", "!full")
	k.Says("", "doctor", "!queue is full")
}

func TestPromoteAndCancelRunning(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs", "-p", "1")
	k.Says("", "queue send jobs --delay 300d --key ada reminder", "sent 1")
	k.Says("", "queue promote --queue jobs --key ada", "promoted 1 message")
	receipt := k.Must("", "queue", "receive", "jobs", "--format", "%r")
	k.Says("", "queue cancel jobs/0@0", "not cancelled")
	k.Says("", "queue cancel jobs/0@0 --running", "cancelled 1 message")
	k.Says("", "queue nack "+receipt, "given back")
	k.Says("", "queue peek jobs", "!reminder")
}

func TestRedriveReachesOnlyItsGroup(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Says("", "queue create fan -p 1 --unique -g a -g b -g c", "created")
	k.Says("", "queue send fan --deduplication-id 1 order", "sent 1")
	k.Says("", "queue receive fan -g c --ack", "order")
	reject(k, "fan", "a", 1)
	reject(k, "fan", "b", 2)
	k.Says("", "queue redrive fan", "moved 2", "!duplicate")
	k.Says("", "queue peek fan -g c", "!order")
	reject(k, "fan", "a", 1)
	reject(k, "fan", "b", 2)

	// A later job with the same id stands in for the dead letter.
	k.Says("", "queue send fan --deduplication-id 1 again", "sent 1")
	k.Says("", "queue receive fan -g c --ack --max 9", "again", "!order")
	k.Says("", "queue receive fan -g b --ack --max 9", "again", "!order")
	k.Says("", "queue redrive fan --group a", "1 duplicate deleted")
	k.Says("", "queue receive fan -g a --ack --max 9", "again", "!order")

	k.Says("", "group delete b -y", "deleted")
	k.Says("", "queue send fan -H balsa.recipient=fan/b lost", "does not read this queue")
	k.Says("", "queue redrive fan", "moved 0", "without --all-groups")
	k.Says("", "queue redrive fan --all-groups", "moved 1")
	k.Says("", "queue receive fan -g c --ack", "order")
}

func TestWorkerWaitsAfterALongJob(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs", "-p", "1")
	k.Must("", "queue", "send", "jobs", "job")
	_, stderr, _ := k.Balsa("", "queue", "receive", "jobs", "--max", "2", "--wait", "4s", "--nack-delay", "500ms",
		"--exec", `[ "$MESSAGE_DELIVERIES" = 2 ] || { sleep 4.1; false; }`)
	if !strings.Contains(stderr, "handled 2 messages, 1 failed") {
		t.Error(stderr)
	}
}

func TestRefusedMessageIsRedrivenOnceForAllGroups(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Says("", "queue create fan -p 1 -g a -g b --max-messages 1 --overflow reject-publish-dlx", "created")
	k.Says("", "queue send fan first second", "sent 1")
	k.Says("", "queue alter fan --max-messages none", "changed")
	k.Says("", "queue redrive fan", "moved 1 ")
	k.Says("", "queue peek fan -g a", "second")
	k.Says("", "queue peek fan -g b", "second")
}
