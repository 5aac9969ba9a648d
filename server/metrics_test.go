package server

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/testenv"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/server/node/nodes"
	"balsa/server/platform"
)

func page(t *testing.T, s *Server, path string) (status int, body string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.AdminAddr()+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// Run with the race detector: a scrape reads partitions that are opened and closed meanwhile.
func TestScrapeWhilePartitionsComeAndGo(t *testing.T) {
	s, logged := runServer(t, "PLAINTEXT://127.0.0.1:0", func(c *config.Config) { c.AdminListen = "127.0.0.1:0" })
	const rounds = 10
	var wg sync.WaitGroup
	wg.Go(func() {
		cl := s.Client(access.Caller{Host: "/127.0.0.1"})
		for i := range rounds {
			create := kmsg.NewPtrCreateTopicsRequest()
			topic := kmsg.NewCreateTopicsRequestTopic()
			topic.Topic, topic.NumPartitions, topic.ReplicationFactor = fmt.Sprint("t", i), 10, 1
			create.Topics, create.TimeoutMillis = append(create.Topics, topic), 10_000
			created, err := create.RequestWith(t.Context(), cl)
			if err != nil || created.Topics[0].ErrorCode != 0 {
				t.Errorf("create: %v %v", err, created)
				return
			}
			remove := kmsg.NewPtrDeleteTopicsRequest()
			gone := kmsg.NewDeleteTopicsRequestTopic()
			gone.Topic = &topic.Topic
			remove.Topics, remove.TopicNames, remove.TimeoutMillis = append(remove.Topics, gone), []string{topic.Topic}, 10_000
			removed, err := remove.RequestWith(t.Context(), cl)
			if err != nil {
				t.Errorf("delete: %v", err)
			} else if err := kerr.ErrorForCode(removed.Topics[0].ErrorCode); err != nil {
				t.Errorf("delete: %v", err)
			}
		}
	})
	for range rounds {
		if status, body := page(t, s, "/metrics"); status != http.StatusOK || !strings.Contains(body, "\nbalsa_partitions{") {
			t.Errorf("status %d: %s", status, body)
		}
	}
	wg.Wait()
	if strings.Contains(logged.String(), "a scrape lacks metrics") {
		t.Error(logged)
	}
}

func TestReadinessOfANode(t *testing.T) {
	s, _ := runServer(t, "PLAINTEXT://127.0.0.1:0", func(c *config.Config) { c.AdminListen = "127.0.0.1:0" })
	status, body := page(t, s, "/readyz?verbose")
	if status != http.StatusOK || !strings.Contains(body, "ok       clients: served at "+s.Addr()) {
		t.Errorf("a node that serves: %d %s", status, body)
	}
	s.nodes.SetStage(nodes.Stopping)
	if status, body = page(t, s, "/readyz"); status != http.StatusServiceUnavailable || body != "failed   clients: the node is stopping\n" {
		t.Errorf("a node that stops: %d %s", status, body)
	}
}

// A second node on a machine starts although the first has the usual address of the admin port.
func TestUsualAdminAddressIsInUse(t *testing.T) {
	socket, err := listen(platform.OS(), config.DefaultAdminListen, slog.New(slog.DiscardHandler))
	if err != nil {
		testenv.Skip(t, "another process has the address, and may leave it during the test: "+err.Error())
	}
	defer func() {
		for _, s := range socket {
			s.Close()
		}
	}()
	s, _ := runServer(t, "PLAINTEXT://127.0.0.1:0", func(c *config.Config) { c.AdminListen = config.DefaultAdminListen })
	if s.AdminAddr() != "" {
		t.Errorf("the admin port is at %s", s.AdminAddr())
	}
}
