package queuecmd_test

import (
	"testing"

	"balsa/cmd/balsa/internal/clitest"
)

func TestAZeroTakesEffectOrIsNamed(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Says("", "queue create jobs --visibility 0 --max-deliveries 0 --max-in-flight 0 --window 0s", "created",
		"--visibility 0 has no", "--max-deliveries 0 has no", "--max-in-flight 0 has no", "--window 0 has no")
	k.Says("", "topic alter jobs --config queue.delay.ms=3600000", "3600000")
	k.Says("", "queue send jobs later", "sent 1")
	k.Says("", "queue send jobs --delay 0 now", "sent 1", "!due")
	k.Says("", "queue receive jobs --max 9 --wait 5s --visibility 0", "now", "!later", "--visibility 0 has no effect")
	k.Says("", "queue extend x --visibility 0", "`balsa queue nack`")
}

func TestPurgeCountsTheMessagesThatSomeGroupNeeds(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	purges := func(want string) {
		t.Helper()
		k.Says("", "queue purge jobs -o json", `"messages": `+want+"\n")
	}
	k.Says("", "queue create jobs -p 1 -g a -g b --deduplicate content", "created")
	k.Says("", "queue send jobs --delay 1d far", "sent 1")
	k.Says("", "queue send jobs 1 2 3", "sent 3")
	k.Says("", "queue send jobs 3", "not stored")
	k.Says("", "queue send jobs 4", "sent 1")
	purges("5")
	k.Says("", "queue receive jobs -g a --max 2 --ack", "!error")
	k.Says("", "queue receive jobs -g b --max 2", "!error")
	k.Says("", "queue receive jobs -g b --max 1 --ack", "!error")
	purges("5")
	k.Says("", "queue cancel jobs/0@3 jobs/0@5", "cancelled 2")
	purges("3")
	k.Says("", "consume jobs --group reader --from-beginning --max 3", "far")
	purges("6")
	k.Says("", "group delete reader -y", "deleted")
	k.Says("", "queue purge jobs --yes", "3 messages deleted")

	// A message that is done stays for the window, and a purge deletes it, too.
	k.Says("", "queue send jobs 5", "sent 1")
	k.Says("", "queue cancel jobs/0@6", "cancelled 1")
	k.Says("", "queue purge jobs --yes", "0 messages deleted")
	k.Says("", "queue purge jobs -o json", `"start_offset": 7`)
}
