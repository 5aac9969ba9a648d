package server

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/config"
)

// TestConsole: people log in to the console as users of the cluster, and may do there what the ACLs
// allow them.
func TestConsole(t *testing.T) {
	c := config.Default()
	c.Listen, c.DataDir, c.Authorize, c.SuperUsers = "127.0.0.1:0", t.TempDir(), true, []string{"User:root"}
	s := startServer(t, c, slog.DiscardHandler)

	root := s.Client(access.Caller{Principal: acl.User("root"), Host: "/127.0.0.1"})
	salt := []byte("some salt")
	add := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
	add.Name, add.Mechanism, add.Iterations, add.Salt = "alice", 1, 4096, salt
	var err error
	if add.SaltedPassword, err = pbkdf2.Key(sha256.New, "secret", salt, 4096, sha256.Size); err != nil {
		t.Fatal(err)
	}
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.Upsertions = append(req.Upsertions, add)
	resp, err := req.RequestWith(t.Context(), root)
	if err == nil {
		err = kerr.ErrorForCode(resp.Results[0].ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}

	web, err := s.console()
	if err != nil {
		t.Fatal(err)
	}
	login := func(password string) *httptest.ResponseRecorder {
		form := url.Values{"user": {"alice"}, "password": {password}}
		r := httptest.NewRequest(http.MethodPost, "https://balsa/login", strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		w := httptest.NewRecorder()
		web.ServeHTTP(w, r)
		return w
	}
	if w := login("guess"); w.Code != http.StatusUnauthorized {
		t.Errorf("a wrong password: %d", w.Code)
	}
	w := login("secret")
	if w.Code != http.StatusSeeOther {
		t.Fatalf("the password: %d %s", w.Code, w.Body)
	}
	for path, want := range map[string]struct {
		status int
		text   string
	}{
		"/connections":          {http.StatusForbidden, "You may not do this"},
		"/cluster/drain?node=1": {http.StatusForbidden, "You may not do this"},
		"/cluster":              {http.StatusOK, "has no disks and no moves"},
	} {
		r, page := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
		r.AddCookie(w.Result().Cookies()[0])
		if web.ServeHTTP(page, r); page.Code != want.status || !strings.Contains(page.Body.String(), want.text) {
			t.Errorf("%s, for which alice has no right: %d %s", path, page.Code, page.Body)
		}
	}
}

func TestConsoleAnswersToExtraNames(t *testing.T) {
	c := config.Default()
	c.Listen, c.DataDir, c.ExtraNames = "127.0.0.1:0", t.TempDir(), []string{"Balsa.example", "*.apps.example"}
	web, err := startServer(t, c, slog.DiscardHandler).console()
	if err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]int{
		"balsa.example:9292": http.StatusOK, "a.apps.example": http.StatusOK,
		"a.balsa.example": http.StatusMisdirectedRequest, "a.b.apps.example": http.StatusMisdirectedRequest,
	} {
		page := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(atLocalhost(t.Context()), http.MethodGet, "http://"+host+"/topics", nil)
		if web.ServeHTTP(page, r); page.Code != want {
			t.Errorf("%s: %d, want %d", host, page.Code, want)
		}
	}
}
