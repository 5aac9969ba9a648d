package main

import (
	"strings"
	"testing"
)

// says runs a command, and checks that its two outputs together have some texts. A text that begins
// with ! must be missing.
func (k *kafka) says(input, command string, texts ...string) {
	k.Helper()
	stdout, stderr, _ := k.balsa(input, strings.Fields(command)...)
	for _, text := range texts {
		if text, missing := strings.CutPrefix(text, "!"); strings.Contains(stdout+stderr, text) == missing {
			k.Errorf("balsa %s: %q is there: %v\n%s%s", command, text, missing, stdout, stderr)
		}
	}
}

func TestIfNotExistsAppliesOrNamesEachFlag(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	const create = "queue create jobs --if-not-exists "
	const first = create + "--fair --ordered --rate 60/60s --per-key 2 --visibility 1m -p 2 -r 1 --unique"
	k.says("", first, "created queue", "!changed", "!warning")
	k.says("", first, "already exists", "!changed", "!warning")
	k.says("", create, "already exists", "!changed", "!warning")
	k.says("", create+"--ttl 1h --deduplicate content --window 1m -p 3",
		"--ttl does not change queue jobs, which exists: ttl is unlimited, not 1 hour",
		"--config retention.ms=3600000 --config", "deduplicate is id, not content", "window is 5 minutes, not 1 minute",
		"--window does not change queue jobs, which exists: unique is true", "`balsa topic alter --partitions 3 jobs`")
	k.says("", create+"--unique=false --ttl 0 -p 1", "unique is true, not false", "cannot be removed", "!--ttl")
	const off = create + "--fair=false --ordered=false --no-dead-letters --rate 1/1s --max-deliveries 9"
	k.says("", off, "changed fair from true to false", "changed ordered from true to false",
		"changed dead-letters from jobs.dead to none", "changed rate from 60/1m to 1/1s", "from 5 to 9", "!warning")
	k.says("", off, "already exists", "!changed")
	k.says("", create+"-g audit", "added group audit")
	k.says("", create+"-o json -p 5", `"setting": "partitions"`, `!"setting": "dead-letters"`, "warning")

	const topic = "topic create log --if-not-exists -p 2 -c retention.ms=1d"
	k.says("", topic, "created topic", "!warning")
	k.says("", topic, "already exists", "!warning")
	k.says("", "topic create log --if-not-exists -p 3 -r 2 -c retention.ms=1s",
		"partitions is 2, not 3", "replicas is 1, not 2", "retention.ms is 86400000, not 1000")

	k.says("", `queue subscribe jobs --to log --from-start --filter {"a":["b"]}`, "subscribes", "!warning", "!changed")
	k.says("", "queue subscribe jobs --to log --from-start", `changed filter from {"a":["b"]} to {}`, "--from-start does not")
}

func TestIfNotExistsChangesOnlyWhatIsNamed(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.must("", "queue", "create", "jobs", "--no-dead-letters")
	k.says("", "queue create jobs --if-not-exists --visibility 1m", "changed visibility", "!dead-letters", "!jobs.dead")
	k.says("", "queue list", "!jobs.dead")
	k.says("", "queue create jobs --if-not-exists --dead-letters", "changed dead-letters from none to jobs.dead")

	k.must("", "queue", "create", "orders", "-g", "billing", "-g", "shipping")
	k.says("", "queue create orders --if-not-exists", "for billing, shipping", "!added", "!changed")
	if err := k.queues().Subscribe(t.Context(), "audit", "orders"); err != nil { // as a Kafka client does
		t.Fatal(err)
	}
	k.says("", "queue create orders --if-not-exists", "for audit, billing, shipping", "!changed")
	k.says("", "queue describe orders", "default  Topic for messages that are given up")
	k.says("", "queue create mail.fifo", "orders each key and drops repeated ids")
}

func TestGroupThatIsAddedDuringAPauseIsNamed(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.says("", "queue create jobs", "created")
	k.says("", "queue create jobs --if-not-exists -g early", "added group early", "!paused")
	k.says("", "queue pause jobs", "paused")
	k.says("", "queue create jobs --if-not-exists -g late", "the new group late is not paused")
	k.says("", "queue create jobs --if-not-exists -g early", "!not paused")
}

func TestChangedSettingsAndStoredMessages(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	const create = "queue create jobs --if-not-exists "
	k.says("", create+"--max-deliveries 10", "created queue")
	k.must("", "queue", "send", "jobs", "a")
	k.must("", "queue", "nack", k.must("", "queue", "receive", "jobs", "--format", "%r"))
	k.says("", create+"--max-deliveries 1", "1 or more deliveries are given up now")
	k.says("", "queue receive jobs.dead --wait 20s --format <%v>", "<a>")
	k.says("", create+"--max-deliveries 2 --visibility 1m --dead-letters=other",
		"!given up", "in flight keep their visibility timeout", "earlier dead letters stay in jobs.dead")
}

func TestFifoQueueWithSeveralPartitions(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.says("", "queue create a.fifo -p 6", "created queue", "a FIFO queue of SQS needs one")
	k.says("", "queue create b.fifo -p 1", "created queue", "!warning")
	k.says("", "queue create c -p 6", "created queue", "!warning")
}
