package main

import "testing"

func TestPurgeWarnsOfRunningJobs(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.says("", "queue create jobs -p 1 -r 1 --per-key 1", "created queue")
	k.says("", "queue send jobs --key acme export", "sent 1 message")
	k.says("", "queue purge jobs", "!warning")
	k.says("", "queue receive jobs --wait 1m", "export")
	k.says("", "queue purge jobs --execute", "1 message in flight", "1 message deleted")
}
