package console_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
	"balsa/server/console"
)

func (b *browser) createQueues(names ...string) {
	b.Helper()
	for _, name := range names {
		if _, err := b.cluster.Queues.Create(b.Context(), queue.Spec{Name: name}); err != nil {
			b.Fatal(err)
		}
	}
}

func TestMoveChoosesNoQueue(t *testing.T) {
	b := start(t, nil)
	b.createQueues("q", "other")
	for _, target := range []string{"/queues/q/move", "/queues/q/move?open=0-0", "/queues/q/move?dead=1&open=0-0"} {
		if page := b.get(target); !strings.Contains(page, `required><option value="">`) || strings.Contains(page, "selected") {
			t.Errorf("%s has chosen a queue: %s", target, page)
		}
	}
}

func TestMistakeKeepsTheForm(t *testing.T) {
	b := start(t, nil)
	b.createQueues("q", "other")
	b.createTopic("t", 1)
	b.commit("g", "t", 0)
	for _, test := range []struct {
		method, target string
		form           url.Values
		kept           string
	}{
		{http.MethodGet, "/topics/t?find=needle&from=soon", nil, `value="needle"`},
		{http.MethodGet, "/topics/t?find=needle&partition=9", nil, `value="needle"`},
		{http.MethodGet, "/groups/reset?name=g&to=soon", nil, `value="soon"`},
		{http.MethodPost, "/queues/q/move", url.Values{"to": {"gone"}}, "<option>other"},
		{http.MethodPost, "/queues/q/move?open=0-5", url.Values{"to": {"other"}}, "<option selected>other"},
		{http.MethodPost, "/queues/q/edit?dead=1&open=0-5", url.Values{"value": {"an hour of work"}}, "an hour of work</textarea>"},
		{http.MethodPost, "/queues/q/send", url.Values{"value": {"text"}, "delay": {"yesterday"}}, `value="yesterday"`},
	} {
		page := b.send(request(test.method, test.target, test.form)).Body.String()
		if !strings.Contains(page, test.kept) || !strings.Contains(page, `role="alert"`) {
			t.Errorf("%s lacks %s, or the mistake: %s", test.target, test.kept, page)
		}
	}
}

// A copy that nobody changes has the bytes of the original.
func TestCopyKeepsBytes(t *testing.T) {
	b := start(t, nil)
	b.createTopic("t", 1)
	headers := []kgo.RecordHeader{{Key: " a", Value: []byte("b ")}, {Key: "none"}, {Key: "empty", Value: []byte{}}, {Key: "c:d", Value: []byte("e\nf")}}
	fields := regexp.MustCompile(`(?s)name="key" value="([^"]*)".*name="headers"[^>]*>\n(.*?)</textarea>`)
	for i, key := range [][]byte{[]byte("line 1\nline 2"), {}, nil} {
		b.produce("t", &kgo.Record{Key: key, Value: []byte("v"), Headers: headers})
		form := fields.FindStringSubmatch(b.get(fmt.Sprintf("/topics/t/produce?copy=0-%d", 2*i)))
		typed := strings.ReplaceAll(html.UnescapeString(form[1]), "\n", "") // as a browser does
		b.post("/topics/t/produce", url.Values{"key": {typed}, "value": {"v"}, "headers": {html.UnescapeString(form[2])}})
		copied, err := b.cluster.Record(t.Context(), "t", 0, int64(2*i+1))
		if err != nil {
			t.Fatal(err)
		}
		if got, want := fmt.Sprintf("%#v %#v", copied.Key, copied.Headers), fmt.Sprintf("%#v %#v", key, headers); got != want {
			t.Errorf("the copy has %s, want %s", got, want)
		}
	}
}

func TestFormsSayHowTheyReadATime(t *testing.T) {
	now := time.Date(2026, 12, 22, 12, 0, 0, 0, time.FixedZone("CET", 3600))
	b := start(t, func(c *console.Config) { c.Now = func() time.Time { return now } })
	b.createQueues("q")
	b.createTopic("t", 1)
	b.produce("t", numbered(3)...)
	b.commit("g", "t", 1)
	const tenOClock = "2026-12-22 10:00:00 +01:00 (2h"
	for _, text := range []string{"10:00", "2h", "2026-12-22 10:00:00.000", fmt.Sprint(now.Add(-2 * time.Hour).Unix())} {
		for _, page := range []string{"/topics/t?from=", "/groups/reset?name=g&to="} {
			if got := html.UnescapeString(b.get(page + url.QueryEscape(text))); !strings.Contains(got, tenOClock) {
				t.Errorf("%s%s does not say %s", page, text, tenOClock)
			}
		}
	}
	if page := b.get("/groups/reset?name=g&to=99999999999"); strings.Contains(page, "first message since") {
		t.Error("a large offset is taken for a time in the seventies")
	}
	if got := html.UnescapeString(b.part("/queues/q/send?delay=18:00", "understood")); !strings.Contains(got, "2026-12-22 18:00:00 +01:00 (in 6h") {
		t.Errorf("a delay until 18:00 is read as %q", got)
	}
}

func TestBelowAPrefix(t *testing.T) {
	b := start(t, func(c *console.Config) { c.Login = anyPassword })
	b.createQueues("q")
	b.produce("q", &kgo.Record{Value: []byte(` href="/text"`)})
	send := func(prefix, method, target string, form url.Values) (http.Header, string) {
		r := request(method, target, form)
		r.Header.Set("X-Forwarded-Prefix", prefix)
		w := b.send(r)
		return w.Header(), w.Body.String()
	}
	for prefix, want := range map[string]string{"/ops/balsa/": "/ops/balsa/login", "//elsewhere": "/login", `/a"b`: "/login", "/..": "/login"} {
		if header, _ := send(prefix, http.MethodGet, "/", nil); header.Get("Location") != want {
			t.Errorf("below %s the login is at %s", prefix, header.Get("Location"))
		}
	}
	header, _ := send("/ops", http.MethodPost, "/login", url.Values{"user": {"eve"}, "next": {"/queues"}})
	if header.Get("Location") != "/ops/queues" || b.cookies[0].Path != "/ops/" {
		t.Errorf("the login answers %v", header)
	}
	paths := regexp.MustCompile(`[\w-]+="(/[^"]*)"`)
	for _, target := range []string{"/topics", "/topics/q?open=0-0", "/topics/q?live=1", "/queues/q?open=0-0", "/queues/q/send", "/groups", "/cluster", "/nothing"} {
		_, page := send("/ops", http.MethodGet, target, nil)
		found := paths.FindAllStringSubmatch(page, -1)
		for _, path := range found {
			if !strings.HasPrefix(path[1], "/ops/") || strings.HasPrefix(path[1], "/ops/ops") {
				t.Errorf("%s has %s", target, path[0])
			}
		}
		if len(found) == 0 || strings.Contains(page, "/ops/text") {
			t.Errorf("%s has no links, or a changed message: %s", target, page)
		}
	}
}
