package console_test

import (
	"context"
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

func anyPassword(_ context.Context, _ access.Caller, user, _ string) (acl.Principal, error) {
	return acl.User(user), nil
}

var team = url.Values{"user": {"team"}, "password": {"secret"}}

func TestTeamSharesAnAccount(t *testing.T) {
	b := start(t, func(c *console.Config) { c.Login = anyPassword })
	b.post("/login", team)
	colleague := func() { (&browser{T: t, console: b.console}).post("/login", team) }
	for range 600 {
		colleague()
	}
	b.get("/topics")
}

func TestNoPasswordInClearText(t *testing.T) {
	b := start(t, func(c *console.Config) { c.Login = anyPassword })
	for _, test := range []struct {
		scheme, from, forwarded string
		taken, secure           bool
	}{
		{"http", "127.0.0.1:9", "", true, false},
		{"http", "[::1]:9", "https", true, true},
		{"https", "10.0.0.7:9", "", true, true},
		{"http", "10.0.0.7:9", "", false, false},
		{"http", "10.0.0.7:9", "https", false, false},
	} {
		ask := func(method string) *httptest.ResponseRecorder {
			r := request(method, test.scheme+"://balsa/login", team)
			r.RemoteAddr, b.cookies = test.from, nil
			r.Header.Set("X-Forwarded-Proto", test.forwarded)
			return b.send(r)
		}
		if asks := strings.Contains(ask(http.MethodGet).Body.String(), `type="password"`); asks != test.taken {
			t.Errorf("%+v: the page asks for a password: %v", test, asks)
		}
		if ask(http.MethodPost); (len(b.cookies) == 1) != test.taken || test.taken && b.cookies[0].Secure != test.secure {
			t.Errorf("%+v: cookies %v", test, b.cookies)
		}
	}
}

// beforeFetch calls a function before each Fetch.
type beforeFetch struct {
	kmsg.Requestor
	do func()
}

func (b beforeFetch) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() == int16(kmsg.Fetch) {
		b.do()
	}
	return b.Requestor.Request(ctx, req)
}

// beforeRead calls a function when the body of a request is read.
type beforeRead func()

func (b beforeRead) Read([]byte) (int, error) {
	b()
	return 0, io.EOF
}

// Requests that began before the end of their session neither show nor change anything after it.
func TestVisitEndsWithItsSession(t *testing.T) {
	var newPassword context.CancelFunc
	fetching := func() {}
	b := start(t, func(c *console.Config) {
		cluster := c.Cluster
		c.Cluster = func(caller access.Caller) console.Cluster {
			of := cluster(caller)
			of.Requestor = beforeFetch{of.Requestor, fetching}
			return of
		}
		c.Login = anyPassword
		c.Lasts = func(string) (lasts context.Context) {
			lasts, newPassword = context.WithCancel(t.Context())
			return lasts
		}
	})
	b.createTopic("t", 1)
	b.post("/login", team)
	link := regexp.MustCompile(`id="live"[^>]*hx-get="([^"]*)"`).FindStringSubmatch(b.get("/topics/t?live=1"))
	fetching = func() {
		newPassword()
		b.produce("t", &kgo.Record{Value: []byte("number 7.")})
	}
	r := request(http.MethodGet, html.UnescapeString(link[1]), nil)
	r.Header.Set("HX-Request", "true")
	r.Header.Set("HX-Target", "live")
	if w := b.send(r); w.Header().Get("HX-Redirect") != "/login" || len(numbers(w.Body.String())) > 0 {
		t.Errorf("the live page: %d %s", w.Code, w.Body)
	}

	fetching, b.cookies = func() {}, nil
	b.post("/login", team)
	r = request(http.MethodPost, "/topics/t/produce", url.Values{"value": {"number 8."}})
	r.Body = io.NopCloser(io.MultiReader(beforeRead(newPassword), r.Body))
	if to := b.send(r).Header().Get("Location"); to != "/login" {
		t.Errorf("a slow form leads to %q", to)
	}
}
