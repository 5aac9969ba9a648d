package server

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"balsa/protocol/client/schemas/schemastest"
	"balsa/protocol/queue"
)

func TestConfiguredScheduleWarnsOfSchemas(t *testing.T) {
	registry := &schemastest.Registry{}
	registry.Add("typed-value", sr.TypeAvro, `"string"`)
	web := httptest.NewServer(registry)
	defer web.Close()
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	c := configWithAMQP(t)
	c.SchemaRegistry = web.URL
	s, err := New(c, slog.New(slog.NewTextHandler(file, nil)))
	if err != nil {
		t.Fatal(err)
	}
	s.StartWith(Initial{
		Queues: []queue.Spec{{Name: "plain"}, {Name: "typed"}},
		Schedules: []queue.Schedule{
			{Name: "a", Queue: "plain", Cron: "@daily"}, {Name: "b", Queue: "typed", Cron: "@daily"},
		},
	})
	ctx, stop := context.WithCancelCause(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop(ErrClusterStops)
	running.Go(func() {
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
	})

	var logged []byte
	until(t, "the node warns of schedule b", func() bool {
		logged, _ = os.ReadFile(file.Name())
		return strings.Contains(string(logged), `schedule=b reason="typed has schemas (typed-value)`)
	})
	if n := strings.Count(string(logged), "uses no schema"); n != 1 {
		t.Errorf("%d warnings, want none for schedule a:\n%s", n, logged)
	}
}
