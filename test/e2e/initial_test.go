//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/server"
	"balsa/server/access"
	"balsa/server/config"
)

var initial = server.Initial{
	Topics: []server.Topic{{Name: "orders", Partitions: 3, Configs: map[string]string{"retention.ms": "5000"}}},
	Queues: []queue.Spec{
		{Name: "mail", Groups: []string{"billing", "search"}, Visibility: time.Minute},
		{Name: "jobs", NoDeadLetters: true},
	},
}

// queuesOf returns the queues as an administrator sees them at a broker.
func queuesOf(s *server.Server) *queue.Queues {
	return queue.New(s.Client(access.Caller{Principal: acl.User("admin"), Host: "/127.0.0.1"}))
}

// Three nodes that start at the same time create the same topics and queues. They exist before any
// client comes.
func TestInitialOnThreeNodes(t *testing.T) {
	t.Parallel()
	brokers := inProcess(t, 3, func(*config.Config) {}, func(s *server.Server) { s.StartWith(initial) })
	for _, b := range brokers {
		if n := len(b.Image().Topic("orders").Partitions); n != 3 {
			t.Errorf("orders has %d partitions", n)
		}
		queues := queuesOf(b)
		for _, group := range []string{"billing", "search"} {
			must(t, queues.Reads(within(t), group, "mail"))
		}
		must(t, queues.Reads(within(t), "jobs", "jobs"))
		must(t, queues.Exists(within(t), "mail.dead"))
		stats, err := queues.Stats(within(t), "mail")
		must(t, err)
		if len(stats) != 2 {
			t.Errorf("mail has %+v", stats)
		}
	}
}

// A start changes nothing that exists, and adds the groups that are missing.
func TestInitialChangesNothing(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir, cfg.Listen = t.TempDir(), "127.0.0.1:0"
	during := func(i server.Initial, do func(*server.Server)) {
		s, err := server.New(cfg, slog.New(slog.DiscardHandler))
		must(t, err)
		s.StartWith(i)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		<-s.Ready()
		do(s)
		stop()
		must(t, <-ended)
	}
	during(server.Initial{
		Topics: []server.Topic{{Name: "orders", Partitions: 1}, {Name: "jobs", Partitions: 1}},
		Queues: []queue.Spec{{Name: "mail", Groups: []string{"billing"}, Visibility: time.Hour}},
	}, func(*server.Server) {})
	during(initial, func(s *server.Server) {
		image, queues := s.Image(), queuesOf(s)
		if orders := image.Topic("orders"); len(orders.Partitions) != 1 || len(orders.Configs) != 0 {
			t.Errorf("orders is %+v", orders)
		}
		if err := queues.Exists(within(t), "jobs"); err == nil {
			t.Error("the topic jobs has become a queue")
		}
		must(t, queues.Reads(within(t), "search", "mail"))
		for group, want := range map[string]time.Duration{"billing": time.Hour, "search": time.Minute} {
			if got := image.GroupConfigs(group)[queue.ConfigVisibility]; got != fmt.Sprint(want.Milliseconds()) {
				t.Errorf("the visibility of group %s is %s", group, got)
			}
		}
	})
}
