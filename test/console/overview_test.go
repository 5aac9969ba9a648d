package console

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// startWithArchive starts three nodes with an archive and a backup. It also returns the console of
// the second, which is read-only, and the process of the third.
func startWithArchive(t *testing.T) (c *cluster, readOnly string, last *os.Process) {
	var kafka, peers, admin []string
	for id := 1; id <= 3; id++ {
		kafka, admin = append(kafka, freeAddress(t)), append(admin, freeAddress(t))
		peers = append(peers, fmt.Sprintf("%d@%s", id, freeAddress(t)))
	}
	archive := t.TempDir()
	for i := range peers {
		server := exec.Command(program(), "server", "--node-id", fmt.Sprint(i+1), "--peers", strings.Join(peers, ","),
			"--data-dir", t.TempDir(), "--listen", kafka[i], "--admin-listen", admin[i], "--log-level", "error",
			"--archive", archive, "--backup", fmt.Sprint("--console-read-only=", i == 1))
		server.Env, server.Stderr = environment(), os.Stderr
		if err := server.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			server.Process.Kill()
			server.Wait()
		})
		last = server.Process
	}
	for _, address := range admin {
		awaitReady(t, http.DefaultClient, "http://"+address)
	}
	return &cluster{T: t, binary: program(), kafka: kafka[0], console: admin[0]}, admin[1], last
}

func TestOverview(t *testing.T) {
	c, readOnly, last := startWithArchive(t)
	first := open(t, c, 1280)
	first.visit("/", "There are no topics or queues yet")
	first.picture("start-empty")
	c.run("", "topic", "create", "clicks", "--archive-after", "1ms",
		"-c", "segment.bytes=1MiB", "-c", "retention.ms=-1")
	var clicks strings.Builder
	for range 50_000 {
		fmt.Fprintln(&clicks, rand.Text(), rand.Text())
	}
	c.run(clicks.String(), "produce", "clicks", "-q")
	c.run("", "topic", "create", "prices", "-p", "6", "-c", "cleanup.policy=compact")
	c.run("", "topic", "create", "scratch", "-p", "3", "-r", "1")
	c.run("", "queue", "create", "mails", "--group", "mails", "--group", "audit-1280", "--group", "audit-390")
	c.run("", "queue", "send", "mails", "hello")
	windows := []*browser{first, open(t, c, 390)}
	for _, w := range windows {
		kindsOfTopics(w)
		w.visit(fmt.Sprint("/groups/delete?name=audit-", w.width), "with 1 message?", "a group of queue mails")
		w.picture("delete-group")
		w.press("Delete the group")
		w.hides(fmt.Sprint("audit-", w.width))
		w.visit("/", "restores up to")
		w.visit("/cluster", "Archive and backup", "Restores up to")
		w.picture("archive")
	}
	c.console = readOnly
	for _, w := range windows {
		w.visit("/topics", "Read-only")
		w.hides("New topic")
	}
	last.Signal(syscall.SIGSTOP)
	for _, w := range windows {
		w.shows("Node 3 is down since", "no leader for 1 partition") // on the page that was open
		w.picture("banner")
		w.visit("/cluster", "Node 3 is down since", "16 of 16 internal partitions")
		w.picture("outage")
		w.visit("/", "The cluster is unhealthy", "2 of 3 nodes up", "Remedy: Start it")
		w.picture("start-outage")
	}
	last.Signal(syscall.SIGCONT)
	for _, w := range windows {
		w.hides("The cluster is unhealthy")
		w.hides("See the cluster")
	}
}

func kindsOfTopics(w *browser) {
	w.reloadUntil("/topics/clicks/configs", "tiered", "no limit", "MiB with the archive")
	w.picture("tiered")
	w.hides("preallocate")
	w.do(chromedp.Click("summary"))
	w.shows("preallocate")
	w.reloadUntil("/topics", "50,000", "tiered", "compacted", "up to 1")
	w.picture("marks")
	w.press("dead letters of mails")
	w.shows("Queues / mails")
}
