// Package console tests the web console with a real browser, at the widths of a laptop and a phone.
// The tests use the console as a person does, on live data.
package console

import (
	"flag"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

var (
	images = flag.String("images", "", "directory for a screenshot of every screen")
	dark   = flag.Bool("dark", false, "ask for dark pages")
)

func TestConsole(t *testing.T) {
	c := startCluster(t)
	c.fill()
	for _, device := range []struct {
		name  string
		width int64
		node  string // that is drained
	}{{"laptop", 1280, "4"}, {"phone", 390, "3"}} {
		t.Run(device.name, func(t *testing.T) {
			c.letters(t)
			w := open(t, c, device.width)
			t.Run("start page", w.with(startPage))
			t.Run("topics", w.with(topics))
			t.Run("messages", w.with(messages))
			t.Run("search", w.with(search))
			t.Run("groups", w.with(groups))
			t.Run("queues", w.with(queues))
			t.Run("dead letters", w.with(deadLetters))
			t.Run("jobs", w.with(jobs))
			t.Run("manage topics", w.with(manageTopics))
			t.Run("manage queues", w.with(manageQueues))
			t.Run("exchanges", w.with(exchanges))
			t.Run("where", w.with(where))
			t.Run("local time", w.with(localTime))
			t.Run("strangers", w.with(strangers))
			t.Run("other sites", w.with(otherSites))
			t.Run("cluster", w.with(func(w *browser) { drain(w, device.node) }))
		})
	}
	t.Run("a node is down", func(t *testing.T) { nodeDown(open(t, c, 1280)) })
}

func startPage(w *browser) {
	w.visit("/", "The cluster is healthy", "4 nodes", "billing", "thumbnails", "Dead letters", "emails")
	w.do(chromedp.WaitVisible(".chart canvas"))
	w.picture("start")
}

func topics(w *browser) {
	w.visit("/topics", "orders", "payments", "1,200")
	w.picture("topics")
	const slash = `document.body.dispatchEvent(new KeyboardEvent("keydown", {key: "/", bubbles: true}))`
	w.do(chromedp.Evaluate[chromedp.Void](slash))
	focused := w.get(chromedp.Evaluate[string](`document.activeElement.name`))
	w.do(chromedp.SendKeys("[data-search]", "pay"+kb.Enter), chromedp.WaitNotPresent(`//td/a[text()="orders"]`))
	if focused != "find" {
		w.Errorf("/ leads to the field %q", focused)
	}
	w.visit("/topics/payments/configs", "compact", "Default", "7 days")
	w.picture("configs")
	w.visit("/topics/orders/partitions", "In sync")
	w.picture("partitions")
	w.visit("/topics/orders/groups", "billing")
	w.picture("readers")
}

func messages(w *browser) {
	w.visit("/topics/orders", "customer-", "Older messages")
	w.do(chromedp.Click(".messages tbody tr:nth-child(3) .value a"), chromedp.WaitVisible("#detail.open"))
	w.shows("trace", "4bf92f3577b34da6", `"sku"`)
	w.picture("messages")

	// The URL leads a colleague to the same message, shown in the same way.
	w.press("Hex")
	w.shows("0010  ")
	link, title := w.get(chromedp.Location()), w.get(chromedp.Text("#detail h2"))
	w.do(chromedp.Navigate("about:blank"), chromedp.Navigate(link), chromedp.WaitVisible("#detail.open"))
	w.shows(title, "0010  ")
	w.visit("/topics/orders?partition=2&from=7")
	if offset := w.get(chromedp.Text("td.offset")); offset != "7" {
		w.Errorf("from offset 7 the first message is %s", offset)
	}
	w.visit("/topics/orders?from=2001-02-03+04:05", "Later messages")

	w.run(`{"value":"long ago","timestamp":1766397600000}`+"\n",
		"produce", "clicks", "--input", "json", "--drop-expired", "-q")
	w.visit("/topics/clicks", "2025-12-2")
	const cut = `[...document.querySelectorAll("td.time")].some((td) => td.scrollWidth > td.clientWidth)`
	if w.get(chromedp.Evaluate[bool](cut)) {
		w.Error("the time of another day is cut")
	}

	w.visit("/topics/orders?live=1", "New messages appear here")
	w.run("just now\n", "produce", "orders", "-q")
	w.shows("just now")
	w.run("and again\n", "produce", "orders", "-q")
	w.shows("and again")
	w.picture("live")

	w.visit("/topics/clicks/produce")
	w.do(chromedp.SendKeys("[name=key]", "button-7"), chromedp.SendKeys("[name=value]", `{"page":"/cart"}`))
	w.picture("send")
	w.press("Send")
	w.do(chromedp.WaitVisible("#detail.open"))
	w.shows("button-7", `"/cart"`)
}

// search looks for a text in so many messages that the first answer cannot cover all of them. The
// next requests of the search are blocked, so that there is time to stop it.
func search(w *browser) {
	w.visit("/topics/orders?find=%22order%22:10007", "2 matches: all")
	w.visit("/topics/readings")
	w.refused.Store("ERR_BLOCKED")
	block := func(on bool) chromedp.Action[chromedp.Void] {
		return send(network.SetBlockedURLs, network.SetBlockedURLsParams{
			URLPatterns: []*network.BlockPattern{{URLPattern: `*://*:*/*\?*seen=*`, Block: on}},
		})
	}
	w.do(send(network.Enable, network.EnableParams{}), block(true),
		chromedp.SendKeys("[data-search]", "not there"+kb.Enter), chromedp.WaitVisible("#more progress"))
	w.shows("of 5,000,000 searched")
	w.picture("search")
	w.press("Stop")
	w.do(chromedp.WaitNotVisible("#more progress"), block(false))
	w.refused.Store("")
	w.press("Search on")
	w.shows("No match: all 5,000,000 messages searched")
}

func groups(w *browser) {
	w.visit("/groups", "billing", "ledger", "not reading")
	w.picture("groups")
	w.visit("/groups?name=shipping", "Trend", "1 member")
	w.do(chromedp.WaitVisible(".chart canvas"))
	w.picture("group")
	w.visit("/groups/reset?name=billing")
	w.press("oldest")
	w.shows("Becomes", "Reset 6 partitions")
	w.picture("reset")
	w.press("Reset 6 partitions")
	w.do(chromedp.WaitVisible("#progress"))
}

// drain moves everything off a node, and lets it have replicas again.
func drain(w *browser, node string) {
	w.visit("/cluster", "4 of 4")
	w.picture("cluster")
	w.visit("/cluster/partitions?node="+node, "leads", "follows")
	w.picture("node")
	w.visit("/cluster/drain?node="+node, "to other nodes?", "Become")
	w.picture("drain")
	w.press("Drain node " + node)
	w.shows("drained")
	w.visit("/cluster/partitions?node="+node, "has no such partitions")
	w.visit("/cluster", "drained")
	w.press("Use again")
	w.hides("drained")
	w.visit("/connections", "balsa-cli")
	w.picture("connections")
}
