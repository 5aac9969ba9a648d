package console

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// enter fills fields of a form, which are given as pairs of a name and a text.
func (w *browser) enter(pairs ...string) {
	w.Helper()
	for i := 0; i < len(pairs); i += 2 {
		w.do(chromedp.SetValue("main [name="+pairs[i]+"]", pairs[i+1]))
	}
}

// pressIn clicks on a link in the row of a table that has a text.
func (w *browser) pressIn(row, link string) {
	w.Helper()
	w.do(chromedp.Click(`//tr[contains(., "` + row + `")]//a[normalize-space()="` + link + `"]`))
}

func manageTopics(w *browser) {
	w.visit("/topics")
	w.press("New topic")
	w.enter("name", "returns", "partitions", "2", "replicas", "9", "configs", "retention.ms=30d")
	w.refused.Store("400")
	w.press("Create the topic")
	w.shows("The cluster refuses this")
	w.picture("new-topic")
	w.refused.Store("")
	w.enter("replicas", "3")
	w.press("Create the topic")
	w.shows("This topic has no messages")
	w.run("a\nb\n", "produce", "returns", "-q")

	w.visit("/topics/returns/configs", "30 days")
	w.press("retention.ms")
	w.enter("value", "2h")
	w.press("Save")
	w.shows("records are deleted after 2 hours")
	w.picture("config")
	w.press("Save anyway")
	w.shows("7200000", "Choose a config")

	w.visit("/topics/returns/partitions")
	w.press("Add partitions…")
	w.enter("partitions", "3")
	w.press("Add partitions")
	w.shows("Partitions 3")
	w.press("Delete topic…")
	w.shows("Delete topic returns with 2 records?")
	w.picture("delete-topic")
	w.press("Delete the topic")
	w.shows("New topic")
	w.hides("returns")
}

func manageQueues(w *browser) {
	w.visit("/queues")
	w.press("New queue")
	w.enter("name", "invoices", "partitions", "1", "visibility", "5m")
	w.picture("new-queue")
	w.press("Create the queue")
	w.shows("This queue is empty")
	w.run("", "queue", "send", "invoices", "-q", "a", "b", "c")
	receipt := strings.TrimSpace(w.run("", "queue", "receive", "invoices", "--format", `%r\n`))
	w.run("", "queue", "nack", "--reject", receipt)
	w.shows("Dead\n1\n")
	w.press("Delete queue…")
	w.shows("Delete queue invoices with 2 messages?", "up to 1 dead letter")
	w.do(chromedp.Click("[name=letters]"))
	w.picture("delete-queue")
	w.press("Delete the queue")
	w.shows("New queue")
	if topics := w.run("", "topic", "list"); strings.Contains(topics, "invoices") {
		w.Errorf("a part of the queue is left:\n%s", topics)
	}
}

func where(w *browser) {
	w.visit("/topics/orders")
	w.do(chromedp.SendKeys("[name=where]", "order <= 10002"+kb.Enter))
	w.shows("6 matches: all")
	w.picture("where")
	w.visit("/topics/orders?where=items.sku%3DA-107&find=Lyon", "8 matches: all")
	w.visit("/queues/emails/dead?where=template%3Dnone", "No match")
}

// localTime moves the browser to another zone. The first page there loads itself again.
func localTime(w *browser) {
	w.run(`{"value":"at noon","timestamp":1766404800000}`+"\n",
		"produce", "clicks", "--input", "json", "--drop-expired", "-q")
	moveTo := func(zone string) {
		w.Helper()
		w.do(send(emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: zone}),
			chromedp.Navigate("http://"+w.console+"/topics/clicks?find=noon"))
	}
	moveTo("Asia/Kolkata")
	w.shows("2025-12-22 17:30:00.000")
	w.picture("local-time")
	moveTo("") // the zone of the machine
	w.shows(time.UnixMilli(1766404800000).Format("2006-01-02 15:04:05.000"))
}

// withoutRights tries the dialogs as a user who may only consume.
func withoutRights(w *browser) {
	w.refused.Store("403")
	defer w.refused.Store("")
	w.visit("/topics/orders/delete")
	w.press("Delete the topic")
	w.shows("You may not do this", "Delete the empty topic orders?")
	w.visit("/new/queue")
	w.enter("name", "mine")
	w.press("Create the queue")
	w.shows("You may not do this")
	w.visit("/users", "You may not do this")
}

func manageUsers(w *browser, password string) {
	logIn := func(user, password string) {
		w.do(chromedp.Navigate("https://"+w.console+"/login"), chromedp.WaitVisible("[name=password]"))
		w.enter("user", user, "password", password)
		w.press("Log in")
		w.shows("Log out")
	}
	logOut := func() { w.do(chromedp.Click(".user button"), chromedp.WaitVisible("[name=password]")) }
	logOut()
	logIn("olga", password)
	w.visit("/users", "ann")
	w.press("New user")
	w.enter("name", "ben", "password", "first", "again", "first")
	w.picture("new-user")
	w.press("Create the user")
	w.shows("Password…")
	w.picture("users")
	w.pressIn("ben", "ben")
	w.press("New ACLs")
	w.enter("rule", "may do these operations", "operations", "describe, alter")
	w.do(chromedp.Click("[name=cluster]"))
	w.picture("new-acl")
	w.press("Add the ACLs")
	w.shows("Remove…")
	w.visit("/acls", "ann", "ben", "olga")
	w.picture("acls")

	// A new password of the own user ends the session, and the old one is gone for both mechanisms.
	logOut()
	logIn("ben", "first")
	w.visit("/users/password?name=ben")
	w.enter("password", "second", "again", "second")
	w.press("Set the password")
	w.do(chromedp.WaitVisible("form.login"))
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		file := filepath.Join(w.TempDir(), "password")
		if err := os.WriteFile(file, []byte("second"), 0o600); err != nil {
			w.Fatal(err)
		}
		w.run("", "user", "list", "--as", "ben", "--password-file", file, "--mechanism", mechanism)
	}

	logIn("olga", password)
	w.visit("/acls?user=ben")
	w.pressIn("ben", "Remove…")
	w.shows("Remove 2 ACLs?", "ben may alter the cluster")
	w.press("Remove")
	w.shows("New ACLs")
	w.hides("ben")
	w.visit("/users")
	w.pressIn("ben", "Delete…")
	w.shows("Delete user ben?")
	w.press("Delete the user")
	w.shows("New user")
	w.hides("ben")
}

// nodeDown stops a node. The console and the command name the same problems, and the dialogs work.
func nodeDown(w *browser) {
	w.run("", "topic", "create", "lonely", "-p", "8", "-r", "1")
	w.stopLast()
	w.await("the console and the command disagree", func() bool {
		var status struct{ Problems []string }
		command := exec.Command(w.binary, "cluster", "status", "-o", "json", "--brokers", w.kafka)
		command.Env = environment()
		out, _ := command.Output() // it fails, because the cluster is unhealthy
		w.visit("/cluster")
		page := strings.ToLower(w.text())
		lacks := func(problem string) bool { return !strings.Contains(page, strings.ToLower(problem)) }
		return json.Unmarshal(out, &status) == nil && len(status.Problems) > 1 &&
			!slices.ContainsFunc(status.Problems, lacks)
	})
	w.shows("3 of 4", "Node 4 is down", "Remedy: Start it")
	w.picture("unhealthy")
	w.visit("/connections", "The clients of node 4 are missing")
	w.visit("/new/topic")
	w.enter("name", "meanwhile")
	w.press("Create the topic")
	w.shows("This topic has no messages")
	w.visit("/topics/lonely/delete", "Delete topic lonely with all its records?")
	w.press("Delete the topic")
	w.shows("New topic")
	w.hides("lonely")
}
