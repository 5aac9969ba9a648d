package commands

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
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
			if out, errs, code := clitest.Balsa(t, "", "ready"); code != cli.ExitOK || out != "ready\n" {
				t.Errorf("exit code %d, %s%s", code, out, errs)
			}
			status = http.StatusServiceUnavailable
			clitest.Try(t, "", "ready").Exits(cli.ExitFailed, "the node is starting")
		})
	}
	clitest.Try(t, "", "ready", "--admin-listen", "127.0.0.1:1").Exits(cli.ExitUnreachable, "--admin-listen HOST:PORT")
	clitest.Try(t, "", "ready", "--admin-listen", "none").Exits(cli.ExitUsage, "remove that setting")
}

func TestReadyCaughtUp(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("require") == "replicas" {
			http.Error(w, "replicas: 3 have not caught up", http.StatusServiceUnavailable)
		}
	}))
	defer admin.Close()
	clitest.Try(t, "", "ready", "--caught-up", "--admin-listen", admin.Listener.Addr().String()).Exits(cli.ExitFailed)
}

func TestReadyFindsThePortInTheFile(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer admin.Close()
	t.Setenv("BALSA_CONFIG", clitest.WriteFile(t, "balsa.yaml", "admin-listen: "+admin.Listener.Addr().String()))
	clitest.Try(t, "", "ready").Exits(cli.ExitOK)
}
