package console

import (
	"strings"

	"github.com/chromedp/chromedp"
)

func queues(w *browser) {
	w.visit("/queues", "emails", "thumbnails")
	w.picture("queues")
	w.run("", "queue", "send", "thumbnails", "-q", "dog.png")
	w.visit("/queues/thumbnails", "dog.png", "Waiting")
	w.do(chromedp.Click(`//td/a[text()="dog.png"]`), chromedp.WaitVisible("#detail.open"))
	w.picture("queue")

	w.press("Move…")
	w.shows("Move this message")
	w.do(chromedp.SetValue("[name=to]", "archive"))
	w.picture("move")
	w.press("Move it")
	w.do(chromedp.WaitVisible("#figures"))
	w.hides("dog.png")
	w.visit("/queues/archive", "dog.png")
	w.press("Delete all…")
	w.shows("Delete 1 message?")
	w.picture("delete")
	w.press("Delete it")
	w.shows("This queue is empty")

	w.visit("/queues/archive/send")
	w.do(chromedp.SendKeys("[name=value]", "call back"), chromedp.SendKeys("[name=delay]", "2h"))
	w.shows("(in 2h")
	w.press("Send")
	w.do(chromedp.WaitVisible("#figures"))
	w.visit("/queues/archive", "Delayed\n1\n")
	w.run("", "queue", "purge", "archive", "--execute")
}

func deadLetters(w *browser) {
	w.visit("/queues/emails/dead", "rejected", "550 no such mailbox")
	w.do(chromedp.Click(".messages .value a"), chromedp.WaitVisible("#detail.open"))
	w.picture("dead-letters")
	w.press("Edit and send again")
	w.do(chromedp.WaitVisible("[name=value]"), chromedp.SetValue("[name=value]", `{"to":"ben@example.org"}`))
	w.picture("edit")
	w.press("Send")
	w.do(chromedp.WaitVisible("#figures"))
	w.visit("/queues/emails", "ben@example.org")

	w.visit("/queues/emails/dead", "rejected")
	w.press("Delete all…")
	w.shows("dead letters?")
	w.press("Delete them")
	w.shows("Back to the queue")
	w.press("Back to the queue")
	w.shows("There are no dead letters")
	if left := w.run("", "queue", "dead-letters", "emails", "-o", "json"); strings.Contains(left, "example.org") {
		w.Errorf("there are still dead letters: %s", left)
	}
}
