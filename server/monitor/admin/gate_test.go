package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/access"
)

// ACLs that allow everything to everybody are no substitute for a login.
func TestStrangers(t *testing.T) {
	everybody := func() *acl.Authorizer { return &acl.Authorizer{Bindings: new(acl.Set), AllowIfNone: true} }
	for _, test := range []struct {
		anonymous  bool
		path, from string
		want       int
		challenge  bool
	}{
		{false, "/metrics", "127.0.0.1:9", 401, true},
		{false, "/debug/pprof/", "127.0.0.1:9", 401, true},
		{false, "/metrics", "10.0.0.7:9", 401, false},
		{true, "/metrics", "10.0.0.7:9", 404, false}, // the test has no metrics
		{true, "/debug/pprof/", "127.0.0.1:9", 200, false},
		{true, "/debug/pprof/", "10.0.0.7:9", 401, false},
	} {
		r := httptest.NewRequest(http.MethodGet, "http://localhost"+test.path, nil)
		r.RemoteAddr = test.from
		w := httptest.NewRecorder()
		gate := Gate{Anonymous: always(test.anonymous), Authorizer: everybody}
		pages(withDefaults(Config{Gate: gate})).ServeHTTP(w, r)
		if w.Code != test.want || (w.Header().Get("WWW-Authenticate") != "") != test.challenge {
			t.Errorf("%+v: %d %v", test, w.Code, w.Header())
		}
	}
}

func always(answer bool) func(*http.Request) bool { return func(*http.Request) bool { return answer } }

func TestLongPageEndsWithItsPassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		password, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		gate := Gate{
			Login: func(context.Context, access.Caller, string, string) (acl.Principal, error) {
				return acl.User("ada"), nil
			},
			Lasts: func(string) context.Context { return password },
		}
		r := httptest.NewRequest(http.MethodGet, "https://balsa/", nil)
		r.SetBasicAuth("ada", "secret")
		begin := time.Now()
		trace := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		if gate.guard(kmsg.ACLOperationAlter, trace).ServeHTTP(httptest.NewRecorder(), r); time.Since(begin) != time.Minute {
			t.Errorf("the page ends after %v", time.Since(begin))
		}
	})
}
