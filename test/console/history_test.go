package console

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// The nodes take a sample every ten seconds, so this test mostly waits.
func TestHistory(t *testing.T) {
	t.Parallel()
	c := startCluster(t)
	c.run("", "topic", "create", "orders", "-p", "6")
	c.run("", "queue", "create", "jobs", "-p", "6")
	c.run("", "group", "reset-offsets", "billing", "--topic", "orders", "--to-earliest", "--execute")
	c.run(strings.Repeat("x\n", 900), "produce", "orders")
	c.run(strings.Repeat("x\n", 900), "produce", "jobs")
	c.start("queue", "receive", "jobs", "--exec", "sleep 0.3")
	for _, width := range []int64{1280, 390} {
		w := open(t, c, width)
		w.visit("/queues/jobs", "Workers", "balsa-cli at 127.0.0.1")
		w.do(chromedp.WaitReady("#activity figure + figure canvas"))
		w.picture("history-queue")
		w.visit("/groups?name=billing", "not reading", "since ")
		w.do(chromedp.WaitVisible(".chart canvas"))
		w.picture("history-group")
		w.visit("/groups", "billing")
		w.do(chromedp.WaitVisible("#groups .bad"))
		w.picture("history-groups")
		w.visit("/", "billing", "stalled")
		w.picture("history-start")
		w.visit("/topics/orders")
		w.press("Traffic")
		w.do(chromedp.WaitVisible(".chart canvas"))
		w.picture("history-traffic")
	}
}
