package main

import (
	"net/http"
	"net/http/httptest"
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
			try(t, "", "ready").exits(cli.ExitFailed, "the node is starting")
		})
	}
	try(t, "", "ready", "--admin-listen", "127.0.0.1:1").exits(cli.ExitUnreachable, "--admin-listen HOST:PORT")
	try(t, "", "ready", "--admin-listen", "none").exits(cli.ExitUsage, "remove that setting")
}

func TestReadyCaughtUp(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("require") == "replicas" {
			http.Error(w, "replicas: 3 have not caught up", http.StatusServiceUnavailable)
		}
	}))
	defer admin.Close()
	try(t, "", "ready", "--caught-up", "--admin-listen", admin.Listener.Addr().String()).exits(cli.ExitFailed)
}

func TestReadyFindsThePortInTheFile(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer admin.Close()
	t.Setenv("BALSA_CONFIG", writeFile(t, "balsa.yaml", "admin-listen: "+admin.Listener.Addr().String()))
	try(t, "", "ready").exits(cli.ExitOK)
}
