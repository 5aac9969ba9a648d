package console

import (
	"fmt"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// jobs answers the questions about a queue's messages and settings, from the list of queues on.
func jobs(w *browser) {
	name := fmt.Sprint("bills-", w.width)
	w.run("", "queue", "create", name, "-p", "1", "--visibility", "10m", "--fair", "--rate", "100/1m")
	w.run("", "queue", "send", name, "-K", "|", `acme|{"invoice":1041}`, `globex|{"invoice":1042}`)
	receipt := w.run("", "queue", "receive", name, "--format", "%r")
	w.run("", "queue", "nack", receipt, "--delay", "15m", "--reason", "<b>PDF</b> service: timeout")
	w.run("", "queue", "receive", name)
	w.run("", "queue", "send", name, "--key", "initech", "--priority", "high", `{"invoice":1043}`)
	w.run("", "queue", "send", name, "--key", "acme-2", "--delay", "3d", `{"remind":1017}`)

	w.visit("/queues", name)
	w.press(name)
	w.shows("in flight", "due in ", "1 delivery", "high", "<b>PDF</b> service: timeout", "balsa-cli at 127.0.0.1")
	w.visit("/queues/" + name)
	w.picture("states")
	w.press("In flight")
	w.hides("1043")
	w.do(chromedp.Click(".messages .value a"), chromedp.WaitVisible("#detail.open"))
	w.shows("Holder", "Hidden until", "cannot be cancelled")
	w.picture("in-flight")

	w.visit("/queues/" + name)
	w.do(chromedp.SendKeys("[name=id]", "acme-2"+kb.Enter))
	w.shows("1 match")
	w.do(chromedp.Click(".messages .value a"), chromedp.WaitVisible("#detail.open"))
	w.shows("Due", "(in ")
	w.picture("reminder")
	w.press("Cancel delivery")
	w.shows("1043")
	w.hides("1017")

	w.press("Settings")
	w.shows("10 minutes", "100/1m", name+".dead")
	w.visit("/queues/" + name + "/settings")
	w.picture("settings")
	w.press("Change settings…")
	w.do(chromedp.WaitVisible("[name=ttl]"), chromedp.SetValue("[name=ttl]", "7d"))
	w.press("Save")
	w.shows("This affects waiting messages")
	w.picture("change-settings")
	w.press("Save anyway")
	w.shows("Storage", "7 days")

	w.run("", "schedule", "create", "monthly", "--cron", "0 3 1 * *", "--queue", name, "send all invoices")
	w.visit("/schedules?queue="+name, "monthly", "Settings")
	w.picture("schedules")
	w.press("monthly")
	w.press("Edit…")
	w.do(chromedp.WaitVisible("[name=timezone]"), chromedp.SetValue("[name=timezone]", "Europe/Berlin"))
	w.press("Save")
	w.shows("next ticks", "Europe/Berlin", "send all invoices")
	w.picture("schedule")
}
