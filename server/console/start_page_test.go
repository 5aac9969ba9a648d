package console_test

import (
	"context"
	"errors"
	"fmt"
	"html"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/client/operator"
	"balsa/server/access"
	"balsa/server/console"
)

// expectStart is expectTexts for the words of the start page, without its markup.
func (b *browser) expectStart(texts ...string) {
	b.Helper()
	_, main, _ := strings.Cut(b.get("/"), "<main>")
	page := strings.Join(strings.Fields(html.UnescapeString(notProse.ReplaceAllString(main, " "))), " ")
	for _, text := range texts {
		if bare, lacks := strings.CutPrefix(text, "!"); strings.Contains(page, bare) == lacks {
			b.Errorf("want %q in %s", text, page)
		}
	}
}

func TestStartPage(t *testing.T) {
	b := start(t, nil)
	b.expectStart("The cluster is healthy", "There are no topics or queues yet", "balsa queue create jobs")

	b.post("/new/queue", formOf(t, "name=jobs&letters=on"))
	b.produce("jobs", numbered(5)...)
	b.produce("jobs.dead", numbered(2)...)
	b.expectStart("1 queue", "!topic", "Backlog 5", "jobs queue 5", "Dead letters 2", "Messages jobs 2", "Backup none")
	b.expectTexts("/", `href="/queues/jobs/dead"`)

	b.post("/queues/jobs/delete", formOf(t, "letters=on"))
	b.createTopic("orders", 1)
	b.produce("orders", numbered(10)...)
	b.commit("billing", "orders", 3)
	b.commit("ledger", "orders", 10)
	b.expectStart("1 topic 2 groups", "Backlog 7", "billing group 7", "!ledger", "!Dead letters")
}

func TestStartPageWithFewRights(t *testing.T) {
	root, guest, _ := startGuarded(t)
	allow := func(what string) {
		root.post("/new/acl", formOf(t, "user=guest&rule=may+do+these+operations&operations=describe&"+what))
	}
	for _, name := range []string{"jobs", "secret"} {
		root.post("/new/queue", formOf(t, "letters=on&name="+name))
		root.post("/queues/"+name+"/send", formOf(t, "value=x"))
		root.post("/queues/"+name+".dead/send", formOf(t, "value=x"))
	}
	root.expectStart("healthy", "secret", "Backlog 2", "Dead letters 2")
	guest.expectStart("!healthy", "no topic or queue that you may describe", "up unknown")
	root.post("/new/topic", formOf(t, "name=orders"))
	allow("topic=orders")
	guest.expectStart("1 topic", "Messages out unknown", "Backlog unknown", "!nothing waits")
	allow("topic=jobs")
	guest.expectStart("!secret", "1 queue", "Backlog unknown", "Dead letters unknown", "Backup unknown", "!caught up")
	allow("group=jobs")
	guest.expectStart("!secret", "Backlog 1", "Dead letters unknown")
	allow("topic=jobs.dead")
	guest.expectStart("!secret", "Dead letters 1")
}

// Only a user who may describe a group learns which topic has its dead letters.
func TestStartPageWithoutRightsOnGroups(t *testing.T) {
	root, guest, _ := startGuarded(t)
	root.post("/new/queue", formOf(t, "letters=on&name=jobs"))
	root.post("/queues/jobs.dead/send", formOf(t, "value=x"))
	for _, what := range []string{"topic=*", "cluster=on"} {
		root.post("/new/acl", formOf(t, "user=guest&rule=may+do+these+operations&operations=describe&"+what))
	}
	guest.expectStart("healthy", "Dead letters unknown", "!No queue has")
}

// watched is a cluster that counts its requests, and fails those with the keys in broken.
type watched struct {
	kmsg.Requestor
	requests *atomic.Int64
	broken   *[]kmsg.Key
}

func (c watched) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if c.requests.Add(1); slices.Contains(*c.broken, kmsg.Key(req.Key())) {
		return nil, errors.New("broken")
	}
	return c.Requestor.Request(ctx, req)
}

func startWatched(t *testing.T) (*browser, watched) {
	w := watched{requests: new(atomic.Int64), broken: new([]kmsg.Key)}
	return start(t, func(c *console.Config) {
		whole := c.Cluster
		c.Cluster = func(caller access.Caller) console.Cluster {
			cluster := whole(caller)
			cluster.Requestor = watched{cluster.Requestor, w.requests, w.broken}
			return cluster
		}
	}), w
}

func TestStartPageClaimsNothingWithoutProof(t *testing.T) {
	b, cluster := startWatched(t)
	b.post("/new/queue", formOf(t, "name=jobs&letters=on"))
	b.expectStart("Backlog 0", "Dead letters 0", "has caught up")
	for _, key := range []kmsg.Key{kmsg.ListGroups, kmsg.DescribeShareGroupOffsets} {
		*cluster.broken = []kmsg.Key{key}
		b.expectStart("Backlog unknown", "Dead letters unknown", "!has caught up", "!No queue has")
	}
	*cluster.broken = []kmsg.Key{kmsg.DescribeCluster}
	b.expectStart("Messages in unknown", "Messages out unknown")
	*cluster.broken = []kmsg.Key{kmsg.Metadata}
	b.expectStart("The health of the cluster is unknown", "Backlog unknown", "Backup unknown", "!no topics")
}

func TestStartPageIsBounded(t *testing.T) {
	b, cluster := startWatched(t)
	b.createTopic("t", 1)
	b.produce("t", numbered(100)...)
	var requests []int64
	for group := range int64(30) {
		if b.commit(fmt.Sprint("g", group), "t", 99-group); group == 0 || group == 29 {
			cluster.requests.Store(0)
			b.get("/")
			requests = append(requests, cluster.requests.Load())
		}
	}
	if requests[0] != requests[1] {
		t.Errorf("the page sends %d requests for one group, and %d for 30", requests[0], requests[1])
	}
	b.expectStart("Trend g29 group 30", "!g1 ", fmt.Sprintf("the first %d of 30", operator.FlowRows))
}
