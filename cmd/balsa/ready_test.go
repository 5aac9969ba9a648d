package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/cli"
)

func TestReady(t *testing.T) {
	for name, start := range map[string]func(http.Handler) *httptest.Server{"plain": httptest.NewServer, "TLS": httptest.NewTLSServer} {
		t.Run(name, func(t *testing.T) {
			status := http.StatusOK
			admin := start(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != "/readyz" {
					t.Errorf("asked for %s", r.URL)
				}
				w.WriteHeader(status)
				_, _ = w.Write([]byte("clients: the node is starting\n"))
			}))
			defer admin.Close()
			t.Setenv("BALSA_ADMIN_LISTEN", admin.Listener.Addr().String())
			if out, errs, code := balsa(t, "", "ready"); code != cli.ExitOK || out != "ready\n" {
				t.Errorf("exit code %d, %s%s", code, out, errs)
			}
			status = http.StatusServiceUnavailable
			if _, errs, code := balsa(t, "", "ready"); code != cli.ExitFailed ||
				!strings.Contains(errs, "the node is starting") {
				t.Errorf("exit code %d, %s", code, errs)
			}
		})
	}
	if _, errs, code := balsa(t, "", "ready", "--admin-listen", "127.0.0.1:1"); code != cli.ExitUnreachable {
		t.Errorf("without a server: exit code %d, %s", code, errs)
	}
}

func TestReadyCaughtUp(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("require") == "replicas" {
			http.Error(w, "replicas: 3 have not caught up", http.StatusServiceUnavailable)
		}
	}))
	defer admin.Close()
	if _, errs, code := balsa(t, "", "ready", "--caught-up", "--admin-listen",
		admin.Listener.Addr().String()); code != cli.ExitFailed {
		t.Errorf("exit code %d, %s", code, errs)
	}
}
