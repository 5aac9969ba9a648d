//go:build compat

package compat

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"balsa/test/fixture"
	"balsa/test/harness"
)

// The queues of a release without owners go on writing dead letters in a cluster with ACLs after
// the upgrade. `balsa doctor` names them until somebody adopts them.
func TestQueuesWithoutOwners(t *testing.T) {
	t.Parallel()
	u := &upgrade{fixture.New(t, fixture.Options{Name: "owners"}), build(t, "0.2"), current(t)}
	u.Use("", harness.Options{
		Nodes: 3, Binary: u.release.binary,
		Flags: []string{"--log-level", "warn", "--peer-tls", "off", "--authorize", "--super-users", "User:ANONYMOUS"},
	})
	u.old("queue", "create", "jobs", "--partitions", "1")
	rejected := 0
	reject := func() {
		t.Helper()
		rejected++
		message := fmt.Sprint("message ", rejected)
		u.old("queue", "send", "jobs", message)
		u.old("queue", "nack", "--reject", u.old("queue", "receive", "jobs", "--format", "%r"))
		u.shows(message, true, "queue", "dead-letters", "jobs")
	}
	replaceAll(u.Fixture, u.binary)
	reject()
	const orphan = "group jobs of jobs, with its dead letters in jobs.dead, has no owner"
	u.shows(orphan, true, "doctor")
	u.new("queue", "adopt", "jobs", "jobs.dead")
	u.shows("group jobs", false, "doctor")
	reject()
}

// shows waits until the output of a command of this version has a text, or lacks it.
func (u *upgrade) shows(text string, want bool, args ...string) {
	u.Helper()
	u.Eventually(strings.Join(args, " "), timeout, func(context.Context) error {
		if out := u.new(args...); strings.Contains(out, text) != want {
			return fmt.Errorf("%q is shown: %v\n%s", text, !want, out)
		}
		return nil
	})
}
