package queuecmd_test

import (
	"testing"

	"balsa/cmd/balsa/internal/clitest"
)

func TestIfNotExistsAppliesOrNamesEachFlag(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	const create = "queue create jobs --if-not-exists "
	const first = create + "--fair --ordered --rate 60/60s --per-key 2 --visibility 1m -p 2 -r 1 --unique"
	k.Says("", first, "created queue", "!changed", "!warning")
	k.Says("", first, "already exists", "!changed", "!warning")
	k.Says("", create, "already exists", "!changed", "!warning")
	k.Says("", create+"--ttl 1h --deduplicate content --window 1m -p 3",
		"--ttl does not change queue jobs, which exists: ttl is unlimited, not 1 hour",
		"--config retention.ms=3600000 --config", "deduplicate is id, not content", "window is 5 minutes, not 1 minute",
		"--window does not change queue jobs, which exists: unique is true", "`balsa topic alter --partitions 3 jobs`")
	k.Says("", create+"--unique=false --ttl 0 -p 1", "unique is true, not false", "cannot be removed", "!--ttl")
	const off = create + "--fair=false --ordered=false --no-dead-letters --rate 1/1s --max-deliveries 9"
	k.Says("", off, "changed fair from true to false", "changed ordered from true to false",
		"changed dead-letters from jobs.dead to none", "changed rate from 60/1m to 1/1s", "from 5 to 9", "!warning")
	k.Says("", off, "already exists", "!changed")
	k.Says("", create+"-g audit", "added group audit")
	k.Says("", create+"-o json -p 5", `"setting": "partitions"`, `!"setting": "dead-letters"`, "warning")

	const topic = "topic create log --if-not-exists -p 2 -c retention.ms=1d"
	k.Says("", topic, "created topic", "!warning")
	k.Says("", topic, "already exists", "!warning")
	k.Says("", "topic create log --if-not-exists -p 3 -r 2 -c retention.ms=1s",
		"partitions is 2, not 3", "replicas is 1, not 2", "retention.ms is 86400000, not 1000")

	k.Says("", `queue subscribe jobs --to log --from-start --filter {"a":["b"]}`, "subscribes", "!warning", "!changed")
	k.Says(
		"", "queue subscribe jobs --to log --from-start", `changed filter from {"a":["b"]} to {}`,
		"--from-start does not",
	)
}

func TestIfNotExistsChangesOnlyWhatIsNamed(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs", "--no-dead-letters")
	k.Says("", "queue create jobs --if-not-exists --visibility 1m", "changed visibility", "!dead-letters", "!jobs.dead")
	k.Says("", "queue list", "!jobs.dead")
	k.Says("", "queue create jobs --if-not-exists --dead-letters", "changed dead-letters from none to jobs.dead")

	k.Must("", "queue", "create", "orders", "-g", "billing", "-g", "shipping")
	k.Says("", "queue create orders --if-not-exists", "for billing, shipping", "!added", "!changed")
	if err := queues(k).Subscribe(t.Context(), "audit", "orders"); err != nil { // as a Kafka client does
		t.Fatal(err)
	}
	k.Says("", "queue create orders --if-not-exists", "for audit, billing, shipping", "!changed")
	k.Says("", "queue describe orders", "default  Topic for messages that are given up")
	k.Says("", "queue create mail.fifo", "orders each key and drops repeated ids")
}

func TestGroupThatIsAddedDuringAPauseIsNamed(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Says("", "queue create jobs", "created")
	k.Says("", "queue create jobs --if-not-exists -g early", "added group early", "!paused")
	k.Says("", "queue pause jobs", "paused")
	k.Says("", "queue create jobs --if-not-exists -g late", "the new group late is not paused")
	k.Says("", "queue create jobs --if-not-exists -g early", "!not paused")
}

func TestChangedSettingsAndStoredMessages(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	const create = "queue create jobs --if-not-exists "
	k.Says("", create+"--max-deliveries 10", "created queue")
	k.Must("", "queue", "send", "jobs", "a")
	k.Must("", "queue", "nack", k.Must("", "queue", "receive", "jobs", "--format", "%r"))
	k.Says("", create+"--max-deliveries 1", "1 or more deliveries are given up now")
	k.Says("", "queue receive jobs.dead --wait 20s --format <%v>", "<a>")
	k.Says("", create+"--max-deliveries 2 --visibility 1m --dead-letters=other",
		"!given up", "in flight keep their visibility timeout", "earlier dead letters stay in jobs.dead")
}

func TestFifoQueueWithSeveralPartitions(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Says("", "queue create a.fifo -p 6", "created queue", "a FIFO queue of SQS needs one")
	k.Says("", "queue create b.fifo -p 1", "created queue", "!warning")
	k.Says("", "queue create c -p 6", "created queue", "!warning")
}
