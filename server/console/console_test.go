package console_test

import (
	"context"
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/console"
)

// TestPagesOfMessages: the pages of a topic have each message once, in the order of time, from
// either end.
func TestPagesOfMessages(t *testing.T) {
	b := start(t, nil)
	const n = 333
	b.createTopic("t", 3)
	b.produce("t", numbered(n)...)
	for _, from := range []string{"newest", "oldest"} {
		var seen []string
		for target := "/topics/t?from=" + from; target != ""; {
			page := b.get(target)
			if found := numbers(page); len(found) == 0 || len(found) > 50 {
				t.Fatalf("%s has %d messages", target, len(found))
			}
			seen, target = append(seen, numbers(page)...), ""
			if link := next.FindStringSubmatch(page); link != nil {
				target = html.UnescapeString(link[1])
			}
		}
		if len(seen) != n {
			t.Fatalf("from the %s there are %d messages, want %d", from, len(seen), n)
		}
		for i, number := range seen {
			want := i
			if from == "newest" {
				want = n - 1 - i
			}
			if number != fmt.Sprint(want) {
				t.Fatalf("from the %s, message %d is number %s, want %d", from, i, number, want)
			}
		}
	}
	if page := b.get("/topics/t?from=2h"); len(numbers(page)) != 50 {
		t.Errorf("messages of the last two hours: %s", page)
	}
	stored, err := b.cluster.Queues.Stored(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	if page := b.get(fmt.Sprintf("/topics/t?partition=1&from=%d", stored[1].End-1)); len(numbers(page)) != 1 {
		t.Errorf("from the last offset of a partition: %s", page)
	}
}

// TestSearch: a search finds a message far from its starting point, and shows its progress.
func TestSearch(t *testing.T) {
	b := start(t, nil)
	b.createTopic("t", 3)
	records := numbered(20_000)
	records[7].Headers = []kgo.RecordHeader{{Key: "trace", Value: []byte("needle")}}
	b.produce("t", records...)
	page := b.get("/topics/t?find=needle")
	for !strings.Contains(page, "all 20,000 messages searched") {
		link := next.FindStringSubmatch(page)
		if more := regexp.MustCompile(`hx-get="([^"]*)"`).FindStringSubmatch(page); more != nil {
			link = more
		}
		if link == nil {
			t.Fatalf("the search ends early: %s", page)
		}
		page = b.part(html.UnescapeString(link[1]), "more")
	}
	if !strings.Contains(page, "1 match:") {
		t.Errorf("the message is not found: %s", page)
	}
}

// TestStrangersTextStaysText: the texts of messages and the names of groups never become markup.
func TestStrangersTextStaysText(t *testing.T) {
	b := start(t, nil)
	b.createTopic("t", 1)
	const evil = `"><script>alert(1)</script><a href='javascript:alert(1)' hx-get="//evil" onclick=x>`
	b.produce("t", &kgo.Record{Key: []byte(evil), Value: []byte(evil), Headers: []kgo.RecordHeader{{Key: evil, Value: []byte(evil)}}})
	b.commit(evil, "t", 0)
	if page := b.send(request(http.MethodGet, "/topics/a;b", nil)).Body.String(); !strings.Contains(page, "balsa topic create &#39;a;b&#39;") {
		t.Errorf("a link chooses the command in a hint: %s", page)
	}
	name := url.QueryEscape(evil)
	for _, target := range []string{
		"/topics/t", "/topics/t?open=0-0", "/topics/t?open=0-0&as=json", "/topics/t/produce?copy=0-0", "/topics/t?find=" + name,
		"/topics/t/groups", "/connections", "/topics?find=" + name, "/groups", "/groups?name=" + name, "/groups/reset?to=oldest&name=" + name, "/groups/reset?to=" + name + "&name=" + name,
	} {
		page := b.get(target)
		if !strings.Contains(page, "&lt;script&gt;") && !strings.Contains(page, "%3Cscript%3E") {
			t.Errorf("%s does not show the text: %s", target, page)
		}
		for _, markup := range []string{"<script>", "<a href='javascript", `hx-get="//evil`} {
			if strings.Contains(page, markup) {
				t.Errorf("%s has the markup %s of a message", target, markup)
			}
		}
	}
	w := b.send(request(http.MethodGet, "/topics/t/raw?open=0-0", nil))
	if w.Body.String() != evil || w.Header().Get("Content-Type") != "application/octet-stream" || !strings.HasPrefix(w.Header().Get("Content-Disposition"), "attachment") {
		t.Errorf("a downloaded value: %q %v", w.Body, w.Header())
	}
}

// leaderless is a cluster where partition 1 of each topic has no leader.
type leaderless struct {
	*testing.T
	kmsg.Requestor
}

func (c leaderless) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if asked, ok := req.(*kmsg.ListOffsetsRequest); ok {
		for _, t := range asked.Topics {
			for _, p := range t.Partitions {
				if p.Partition == 1 {
					c.Errorf("a page waits for a leader of partition 1 of %s", t.Topic)
				}
			}
		}
	}
	resp, err := c.Requestor.Request(ctx, req)
	if metadata, ok := resp.(*kmsg.MetadataResponse); ok {
		for _, t := range metadata.Topics {
			for i := range t.Partitions {
				if t.Partitions[i].Partition == 1 {
					t.Partitions[i].Leader = -1
				}
			}
		}
	}
	return resp, err
}

// TestWithoutLeader: while a partition has no leader, pages show the other partitions and do not
// wait for an election.
func TestWithoutLeader(t *testing.T) {
	b := start(t, func(c *console.Config) {
		whole := c.Cluster
		c.Cluster = func(caller access.Caller) console.Cluster {
			cluster := whole(caller)
			cluster.Requestor = leaderless{t, cluster.Requestor}
			return cluster
		}
	})
	b.createTopic("t", 2)
	b.produce("t", numbered(40)...)
	b.commit("g", "t", 0, 1)
	for target, want := range map[string]string{
		"/topics": "1 without a leader", "/topics/t": "Messages of 1 partition are missing", "/topics/t?from=1h": "Messages of 1 partition are missing",
		"/topics/t/partitions": "none", "/topics/t/groups": "/groups?name=g", "/groups": "/groups?name=g", "/groups?name=g": "Committed",
	} {
		if page := b.get(target); !strings.Contains(page, want) {
			t.Errorf("%s does not show %q: %s", target, want, page)
		}
	}
}

// TestLargeMessages: a page of large messages reads few of them.
func TestLargeMessages(t *testing.T) {
	b := start(t, nil)
	b.createTopic("t", 1, "max.message.bytes=40000000")
	for range 6 {
		// Compressed, it is small on the way.
		b.produce("t", &kgo.Record{Value: []byte("number 1." + strings.Repeat(" ", 20<<20))})
	}
	if found := numbers(b.get("/topics/t")); len(found) == 0 {
		t.Error("there are no messages")
	}
	if page := b.get("/topics/t?open=0-5"); !strings.Contains(page, "20 MiB") || len(page) > 2<<20 {
		t.Errorf("a page of %d bytes shows a message", len(page))
	}
}

// A form of any page ends at a limit, so that nobody fills the disk with the temporary files of a
// multipart form.
func TestFormsAreLimited(t *testing.T) {
	b := start(t, nil)
	for _, path := range []string{"/cluster/drain", "/cluster/reopen", "/groups/reset", "/queues/jobs/purge"} {
		file := "--x\r\nContent-Disposition: form-data; name=f; filename=f\r\n\r\n" + strings.Repeat("x", 40<<20)
		body := strings.NewReader(file)
		r := request(http.MethodPost, path, nil)
		r.Body = io.NopCloser(body)
		r.Header.Set("Content-Type", "multipart/form-data; boundary=x")
		b.send(r)
		if read := len(file) - body.Len(); read > 9<<20 {
			t.Errorf("POST %s: the console has read %d bytes", path, read)
		}
	}
}

// TestLivePage: new messages come with the answer to a waiting request, which ends with its
// browser.
func TestLivePage(t *testing.T) {
	b := start(t, nil)
	b.createTopic("t", 2)
	b.produce("t", numbered(3)...)
	page := b.get("/topics/t?live=1")
	link := regexp.MustCompile(`id="live"[^>]*hx-get="([^"]*)"`).FindStringSubmatch(page)
	if len(numbers(page)) != 3 || link == nil {
		t.Fatalf("a live page: %s", page)
	}
	target := html.UnescapeString(link[1])
	answered := make(chan string)
	go func() { answered <- b.part(target, "live") }()
	b.produce("t", &kgo.Record{Value: []byte("number 7.")})
	if found := numbers(<-answered); len(found) != 1 || found[0] != "7" {
		t.Errorf("new messages: %v, want number 7", found)
	}
	page = b.part(target, "live")
	link = regexp.MustCompile(`id="live"[^>]*hx-get="([^"]*)"`).FindStringSubmatch(page)
	ctx, leave := context.WithCancel(t.Context())
	r := request(http.MethodGet, html.UnescapeString(link[1]), nil).WithContext(ctx)
	r.Header.Set("HX-Request", "true")
	r.Header.Set("HX-Target", "live")
	go func() { b.console.ServeHTTP(httptest.NewRecorder(), r); close(answered) }()
	leave()
	<-answered
}

// TestForeignPages: pages of other sites can neither send forms to the console nor read it by a
// name of their own.
func TestForeignPages(t *testing.T) {
	b := start(t, nil)
	b.createTopic("t", 1)
	r := request(http.MethodPost, "/topics/t/produce", url.Values{"value": {"x"}})
	r.Header.Set("Sec-Fetch-Site", "cross-site")
	if w := b.send(r); w.Code != http.StatusForbidden {
		t.Errorf("a form of another site: %d", w.Code)
	}
	for host, want := range map[string]int{
		"localhost:1": 200, "127.0.0.1:1": 200, "[::1]:1": 200, "balsa:1": 200, "a.localhost": 200, "evil.example:1": 421, "localhost.evil.example": 421, "": 421,
	} {
		r := request(http.MethodGet, "/topics", nil)
		r.Host = host
		w := b.send(r)
		if w.Code != want {
			t.Errorf("Host %q: %d, want %d", host, w.Code, want)
		}
		if policy := w.Header().Get("Content-Security-Policy"); !strings.Contains(policy, "default-src 'none'; script-src 'self';") {
			t.Errorf("Content-Security-Policy: %s", policy)
		}
	}
}

func TestLogin(t *testing.T) {
	var callers []access.Caller
	b := start(t, func(c *console.Config) {
		cluster := c.Cluster
		c.Cluster = func(caller access.Caller) console.Cluster {
			callers = append(callers, caller)
			return cluster(caller)
		}
		c.Login = func(_ context.Context, _ access.Caller, user, password string) (acl.Principal, error) {
			if user != "alice" || password != "secret" {
				return acl.Principal{}, errors.New("refused")
			}
			return acl.User(user), nil
		}
	})
	if w := b.send(request(http.MethodGet, "/topics/t?open=0-1", nil)); w.Header().Get("Location") != "/login?next=%2Ftopics%2Ft%3Fopen%3D0-1" {
		t.Errorf("without a login: %d %v", w.Code, w.Header())
	}
	if w := b.send(request(http.MethodPost, "/login", url.Values{"user": {"alice"}, "password": {"guess"}})); w.Code != http.StatusUnauthorized {
		t.Errorf("a wrong password: %d", w.Code)
	}
	for next, want := range map[string]string{"/groups?name=a": "/groups?name=a", "//evil.example": "/", "https://evil.example": "/", `/\evil.example`: "/"} {
		if to := b.post("/login", url.Values{"user": {"alice"}, "password": {"secret"}, "next": {next}}); to != want {
			t.Errorf("a login for %s leads to %s, want %s", next, to, want)
		}
	}
	cookie := b.cookies[len(b.cookies)-1]
	if !cookie.HttpOnly || cookie.SameSite != http.SameSiteLaxMode {
		t.Errorf("cookie %v", cookie)
	}
	b.cookies = []*http.Cookie{cookie}
	if page := b.get("/topics"); !strings.Contains(page, "alice") || callers[len(callers)-1].Principal != acl.User("alice") {
		t.Errorf("%v see %s", callers, page)
	}
	b.post("/logout", nil)
	b.cookies = []*http.Cookie{cookie}
	if w := b.send(request(http.MethodGet, "/topics", nil)); w.Code != http.StatusSeeOther {
		t.Errorf("after the logout: %d", w.Code)
	}
}

// TestGroup: a group without members moves where the preview says.
func TestGroup(t *testing.T) {
	b := start(t, nil)
	b.createTopic("t", 1)
	b.produce("t", numbered(10)...)
	b.commit("g", "t", 7)
	lag := regexp.MustCompile(`<dt>Lag</dt><dd>(\d+)</dd>`)
	for _, step := range []struct{ to, change, lag string }{{"", "", "3"}, {"oldest", "-7", "10"}, {"+4", "+4", "6"}, {"newest", "+6", "0"}, {"9", "-1", "1"}, {"1d", "-9", "10"}} {
		if step.to != "" {
			query := url.Values{"name": {"g"}, "to": {step.to}}
			if page := b.get("/groups/reset?" + query.Encode()); !strings.Contains(html.UnescapeString(page), ">"+step.change+"<") {
				t.Errorf("the preview of %s has no change of %s: %s", step.to, step.change, page)
			}
			b.post("/groups/reset", query)
		}
		if found := lag.FindStringSubmatch(b.get("/groups?name=g")); found == nil || found[1] != step.lag {
			t.Errorf("to %q: lag %v, want %s", step.to, found, step.lag)
		}
	}
}
