//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"

	"balsa/test/harness"
)

// The manual's way from one node to three. The new nodes have none of the first one's settings.
func TestGrowthKeepsTheSettings(t *testing.T) {
	t.Parallel()
	c, err := harness.New(harness.Options{Binary: balsa, Dir: t.TempDir(), Nodes: 1})
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	first := c.Nodes[0]
	first.Argv = append(first.Argv, "--peer-listen", c.Seeds(), "--log-retention-ms", "365d", "--no-delete-topics")
	must(t, c.Start(within(t)))
	var ignored any
	run(t, c, &ignored, "topic", "create", "orders")
	run(t, c, &ignored, "topic", "create", "single", "--replicas", "1")
	run(t, c, &ignored, "queue", "create", "jobs")
	for range 2 {
		n, err := c.Join()
		must(t, err)
		must(t, c.Restore(within(t), n))
	}
	run(t, c, &ignored, "cluster", "add", "2", "3")
	for topic, want := range map[string]int{"orders": 3, "single": 1, "jobs": 3, "jobs.dead": 3} {
		if at := placed(t, c, topic)[0]; len(at) != want {
			t.Errorf("%s has the replicas %v, want %d", topic, at, want)
		}
	}

	must(t, first.Stop(waitTimeout))
	first.Argv = slices.DeleteFunc(first.Argv, func(flag string) bool { return flag == "--no-delete-topics" })
	first.Argv[slices.Index(first.Argv, "365d")] = "365"
	must(t, c.Restore(within(t), first))
	if _, all, _ := command(t, c, "doctor"); !strings.Contains(all, "node 1 sets log-retention-ms to 365,") {
		t.Errorf("doctor says:\n%s", all)
	}
	stdout, all, _ := command(t, c, "topic", "describe", "orders", "--configs", "--output", "json")
	if !strings.Contains(stdout, `"31536000000"`) {
		t.Errorf("the retention is not a year:\n%s", all)
	}
	if _, all, _ := command(t, c, "topic", "delete", "orders", "--yes"); !strings.Contains(all, "DISABLED") {
		t.Errorf("topic delete: %s", all)
	}
}
