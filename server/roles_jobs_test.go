package server

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
)

// A key is part of its message. Only a worker sees the keys that wait, and cancels messages.
func TestRolesForJobs(t *testing.T) {
	r, ctx := startRoles(t), t.Context()
	record := &kgo.Record{Key: []byte("acme")}
	if err := r.queues("root").SetLimit(ctx, "pay", queue.Limit{Key: "acme", PerKey: "0"}); err != nil {
		t.Fatal(err)
	}
	if err := r.queues("root").Send(ctx, "pay", record).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if _, err := r.queues("worker").Receive(ctx, "pay", queue.ReceiveOptions{Max: 9}); err != nil {
		t.Fatal(err)
	}
	for user, keys := range map[string]int{"worker": 1, "observer": 0} {
		stats, err := r.queues(user).Stats(ctx, "pay")
		if err != nil || stats[0].Held == nil || stats[0].Held.ByInFlight != 1 || len(stats[0].Held.Keys) != keys {
			t.Errorf("%s sees %+v, %v; want %d keys", user, stats, err, keys)
		}
	}
	for _, user := range []string{"sender", "observer", "worker"} {
		if r.queues(user).SetLimit(ctx, "pay", queue.Limit{PerKey: "1"}) == nil {
			t.Errorf("%s sets a limit", user)
		}
		results, err := r.queues(user).Cancel(ctx, queue.IDOf(record))
		if cancelled := err == nil && results[0].Err == nil; cancelled != (user == "worker") {
			t.Errorf("%s cancels: %+v, %v", user, results, err)
		}
	}
}
