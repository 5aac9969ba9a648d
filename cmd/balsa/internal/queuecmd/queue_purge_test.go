package queuecmd_test

import (
	"testing"

	"balsa/cmd/balsa/internal/clitest"
)

func TestPurgeWarnsOfRunningJobs(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Says("", "queue create jobs -p 1 -r 1 --per-key 1", "created queue")
	k.Says("", "queue send jobs --key acme export", "sent 1 message")
	k.Says("", "queue purge jobs", "!warning")
	k.Says("", "queue receive jobs --wait 1m", "export")
	k.Says("", "queue purge jobs --execute", "1 message in flight", "1 message deleted")
}
