package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/nodestate"
	"balsa/server/access"
	"balsa/server/console"
)

// expectTexts checks that a page has some texts, and lacks those that begin with "!".
func (b *browser) expectTexts(target string, texts ...string) {
	b.Helper()
	page := b.send(request(http.MethodGet, target, nil)).Body.String()
	for _, text := range texts {
		if bare, lacks := strings.CutPrefix(text, "!"); strings.Contains(page, bare) == lacks {
			b.Errorf("%s: want %q in %s", target, text, page)
		}
	}
}

func TestOutageBanner(t *testing.T) {
	now, outage := time.Now(), operator.Outage{Down: []int32{2, 3}, Leaderless: 4}
	b := start(t, func(c *console.Config) {
		c.Login, c.Now = anyPassword, func() time.Time { return now }
		c.Outage = func(access.Caller) operator.Outage { return outage }
	})
	outage.States = map[int32]nodestate.State{3: {DownSince: time.Unix(3600, 0)}}
	const down = "Node 3 is down since 1970-01-01 01:00:00 UTC."
	b.expectTexts("/login", "!"+down, "!outage.js")
	b.expectTexts("/outage", "!"+down)
	b.post("/login", team)
	for _, path := range []string{"/topics", "/new/topic", "/nowhere", "/outage"} {
		b.expectTexts(path, down, "no leader for 4 partitions", "Remedy: Start the nodes that are down")
	}
	outage, now = operator.Outage{}, now.Add(90*time.Minute)
	if banner := b.get("/outage"); banner != "" || len(b.cookies) != 1 {
		t.Errorf("without an outage the poll gets %q and the cookies %v", banner, b.cookies)
	}
	now = now.Add(time.Hour)
	b.expectTexts("/outage", "Your session has ended")
}

func TestMarksNeedRights(t *testing.T) {
	root, guest, logged := startGuarded(t)
	allow := func(what string) {
		root.post("/new/acl", formOf(t, "user=guest&rule=may+do+these+operations&operations=describe&"+what))
	}
	root.post("/new/queue", formOf(t, "name=jobs&letters=on"))
	root.post("/new/topic", formOf(t, "name=prices&configs=cleanup.policy%3Dcompact"))
	root.post("/topics/prices/produce", formOf(t, "key=k&value=x"))
	root.expectTexts("/topics", `"/queues/jobs">queue<`, `"/queues/jobs/dead">dead letters of jobs<`, ">compacted<",
		"!may be missing")
	root.expectTexts("/topics/prices", ">compacted<", "up to 1<")
	root.expectTexts("/cluster", "none configured")
	allow("topic=*")
	logged.take()
	guest.expectTexts("/topics", ">queue<", "!dead letters", "!>compacted<", "up to", "may be missing for 3 topics")
	if audit := logged.take(); strings.Contains(audit, "DescribeConfigs") {
		t.Errorf("the list fills the audit log: %s", audit)
	}
	guest.expectTexts("/topics/prices/partitions", "size unknown", "marks may be missing")
	guest.expectTexts("/cluster", "<dt>Backup</dt><dd>unknown", "!none configured")
	allow("group=jobs")
	guest.expectTexts("/topics", "dead letters of jobs")
	if w := guest.send(request(http.MethodPost, "/groups/delete?name=jobs", nil)); w.Code != http.StatusForbidden {
		t.Errorf("a guest deletes a group: %d", w.Code)
	}
}

func TestConfigDialogTakesWords(t *testing.T) {
	b := start(t, nil)
	b.createTopic("t", 1, "retention.ms=129600000")
	const dialog = "/topics/t/config?name=retention.ms"
	b.expectTexts(dialog, `value="1 day 12 hours"`)
	b.post(dialog, formOf(t, "value=No+limit"))
	b.expectTexts("/topics/t/configs", `title="-1">no limit<`, "same as retention.ms", "!>9223372036854775807")
}

func TestDeleteGroup(t *testing.T) {
	b := start(t, nil)
	refused := func(target, form string, want int) {
		t.Helper()
		if w := b.send(request(http.MethodPost, target, formOf(t, form))); w.Code != want {
			t.Errorf("POST %s: %d %s", target, w.Code, w.Body)
		}
	}
	b.createTopic("t", 1)
	b.commit("<a/b>", "t", 0)
	const odd = "/groups/delete?name=%3Ca%2Fb%3E"
	b.expectTexts(odd, "Delete group &lt;a/b&gt; with its offsets?", "committed offsets", "!of queue")
	b.post(odd, nil)
	refused(odd, "", http.StatusNotFound)
	refused("/groups/delete", "", http.StatusBadRequest)

	if _, err := b.cluster.Queues.Create(t.Context(), queue.Spec{Name: "q", Groups: []string{"a", "b"}}); err != nil {
		t.Fatal(err)
	}
	b.produce("q", numbered(3)...)
	b.expectTexts("/groups/delete?name=a", "Delete group a with 3 messages?", "a group of queue q.")
	refused("/groups/delete?name=a", "state=share-false", http.StatusConflict) // the dialog showed no loss
	b.post("/groups/delete?name=a", formOf(t, "state=share-true"))
	b.expectTexts("/topics", ">dead letters of q<")

	join := &kmsg.ShareGroupHeartbeatRequest{GroupID: "b", MemberID: "m", SubscribedTopicNames: []string{"q"}}
	if resp, err := join.RequestWith(t.Context(), b.cluster); err != nil || resp.ErrorCode != 0 {
		t.Fatal(resp, err)
	}
	b.expectTexts("/groups/delete?name=b", "has 1 member", "!Delete the group")
	refused("/groups/delete?name=b", "", http.StatusConflict)
}
