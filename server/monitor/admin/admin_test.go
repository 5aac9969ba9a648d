package admin

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/access"
)

func withDefaults(c Config) *Config {
	c.Logger, c.Metrics = slog.New(slog.DiscardHandler), http.NotFoundHandler()
	if c.Checks == nil {
		c.Checks = func() []Check { return nil }
	}
	return &c
}

func get(c *Config, path string, change func(*http.Request)) (status int, body string) {
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.RemoteAddr, r.Host = "127.0.0.1:999", "localhost:9292"
	if change != nil {
		change(r)
	}
	w := httptest.NewRecorder()
	pages(c).ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func TestReadiness(t *testing.T) {
	checks := []Check{{"clients", OK, "served"}, {"disk", Warning, "full"}}
	c := withDefaults(Config{Checks: func() []Check { return checks }})
	if status, body := get(c, "/readyz", nil); status != http.StatusOK || body != "ok\n" {
		t.Errorf("a warning: %d %q", status, body)
	}
	if status, body := get(c, "/readyz?require=disk", nil); status != http.StatusServiceUnavailable || body != "failed   disk: full\n" {
		t.Errorf("a warning of a required check: %d %q", status, body)
	}
	checks = append(checks, Check{"metadata", Failed, "no leader"})
	if status, body := get(c, "/readyz", nil); status != http.StatusServiceUnavailable || body != "failed   metadata: no leader\n" {
		t.Errorf("a failure: %d %q", status, body)
	}
	want := "ok       clients: served\nwarning  disk: full\nfailed   metadata: no leader\n"
	if _, body := get(c, "/readyz?verbose", nil); body != want {
		t.Errorf("verbose: %q, want %q", body, want)
	}
	if status, _ := get(c, "/livez", nil); status != http.StatusOK {
		t.Errorf("/livez: %d", status)
	}
}

func TestLivenessOfAWithdrawnNode(t *testing.T) {
	reason := ""
	c := withDefaults(Config{Withdrawn: func() string { return reason }})
	for _, test := range []struct {
		reason, path string
		want         int
	}{
		{"", "/livez?require=service", http.StatusOK},
		{"the disk hangs", "/livez", http.StatusOK},
		{"the disk hangs", "/livez?require=service", http.StatusServiceUnavailable},
	} {
		reason = test.reason
		if status, body := get(c, test.path, nil); status != test.want {
			t.Errorf("%+v: %d %q", test, status, body)
		}
	}
}

func TestGate(t *testing.T) {
	as := func(user, password string) func(*http.Request) {
		return func(r *http.Request) { r.SetBasicAuth(user, password) }
	}
	elsewhere := func(r *http.Request) { r.RemoteAddr = "10.0.0.7:999" }
	bindings := new(acl.Set)
	super := []acl.Principal{acl.User("admin")}
	users := Gate{
		Login: func(_ context.Context, _ access.Caller, user, password string) (acl.Principal, error) {
			if password != "right" {
				return acl.Principal{}, errors.New("wrong")
			}
			return acl.User(user), nil
		},
		Authorizer: func() *acl.Authorizer { return &acl.Authorizer{Bindings: bindings, SuperUsers: super} },
	}
	noACLs := Gate{Login: users.Login}
	for name, test := range map[string]struct {
		gate   Gate
		needs  kmsg.ACLOperation
		change func(*http.Request)
		want   int
	}{
		"open, from elsewhere":          {Gate{Open: always(true)}, kmsg.ACLOperationDescribe, elsewhere, 200},
		"open, profiles from here":      {Gate{Open: always(true)}, kmsg.ACLOperationAlter, nil, 200},
		"open, profiles from elsewhere": {Gate{Open: always(true)}, kmsg.ACLOperationAlter, elsewhere, 403},
		"open, profiles under a foreign name": {
			Gate{Open: always(true)},
			kmsg.ACLOperationAlter,
			func(r *http.Request) { r.Host = "evil.example:9292" }, 403,
		},
		"no user":                {users, kmsg.ACLOperationDescribe, nil, 401},
		"a wrong password":       {users, kmsg.ACLOperationDescribe, as("admin", "wrong"), 401},
		"a user without rights":  {users, kmsg.ACLOperationDescribe, as("alice", "right"), 403},
		"a user with all rights": {users, kmsg.ACLOperationAlter, as("admin", "right"), 200},
		"a password in clear text": {users, kmsg.ACLOperationAlter, func(r *http.Request) {
			as("admin", "right")(r)
			elsewhere(r)
		}, 403},
		"users without ACLs":             {noACLs, kmsg.ACLOperationAlter, as("alice", "right"), 200},
		"nobody, with users and no ACLs": {noACLs, kmsg.ACLOperationDescribe, nil, 401},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // for the delay after a wrong password
				page := test.gate.guard(test.needs, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
				r := httptest.NewRequest(http.MethodGet, "/", nil)
				r.RemoteAddr, r.Host = "127.0.0.1:999", "localhost:9292"
				if test.change != nil {
					test.change(r)
				}
				w := httptest.NewRecorder()
				page.ServeHTTP(w, r)
				if w.Code != test.want {
					t.Errorf("status %d, want %d: %s", w.Code, test.want, w.Body)
				}
			})
		})
	}
}

func TestPages(t *testing.T) {
	c := withDefaults(Config{Gate: Gate{Open: always(true)}})
	if status, body := get(c, "/", nil); status != http.StatusOK || !strings.Contains(body, "/readyz") {
		t.Errorf("/: %d %s", status, body)
	}
	if status, _ := get(c, "/other", nil); status != http.StatusNotFound {
		t.Errorf("/other: %d", status)
	}
	if status, body := get(c, "/debug/pprof/goroutine?debug=1", nil); status != http.StatusOK || !strings.Contains(body, "goroutine profile") {
		t.Errorf("goroutines: %d %.100s", status, body)
	}
	c = withDefaults(Config{Root: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { text(w, http.StatusTeapot, "") })})
	if status, _ := get(c, "/other", nil); status != http.StatusTeapot {
		t.Errorf("another root: %d", status)
	}
}

// A page that waits for news does not delay the stop of a node.
func TestShutdownEndsWaitingPages(t *testing.T) {
	waiting := make(chan struct{})
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := New(*withDefaults(Config{Sockets: []net.Listener{socket}, Root: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		close(waiting)
		<-r.Context().Done()
		text(w, http.StatusOK, "stopped")
	})}))
	answer := make(chan string, 1)
	s.Serve(func(err error) { t.Error(err) })
	go func() {
		resp, err := http.Get("http://" + s.Addr())
		if err != nil {
			answer <- err.Error()
			return
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		answer <- string(body)
	}()
	<-waiting
	if err := s.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if got := <-answer; got != "stopped" {
		t.Errorf("the waiting page answered %q", got)
	}
}
