//go:build e2e

package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
)

// Two groups with different filters share the messages of a Kafka producer, each stored once. Each
// gets what it wants and nothing else, also from the next leader and after a restart, and then the
// queue is empty.
func TestFanOutWithFilters(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	producer, queues := client(t, c), queue.New(client(t, c))
	ctx := within(t)
	groups := map[string]string{"berlin": `{"$key": [{"pattern": "de.berlin.#"}]}`, "dear": `{"price": [{"numeric": [">", 50]}]}`}
	for group, filter := range groups {
		_, err := queues.Create(ctx, queue.Spec{Name: "orders", Partitions: 1, Groups: []string{group}, Filter: filter, IfNotExists: true})
		must(t, err)
	}
	got := map[string]map[string]bool{"berlin": {}, "dear": {}}
	receive := func(group string, wanted int) {
		t.Helper()
		for len(got[group]) < wanted {
			messages, err := queues.Receive(ctx, "orders", queue.ReceiveOptions{Group: group, Max: 100, Wait: 20 * time.Second})
			must(t, err)
			for _, m := range messages {
				got[group][string(m.Value)] = true
				for _, err := range queues.Acknowledge(ctx, m.Receipt) {
					t.Log(err) // the leader may have died between
				}
			}
		}
	}
	const rounds, messages = 3, 100
	for round := range rounds {
		var records []*kgo.Record
		for i := range messages {
			city := []string{"de.berlin.mitte", "it.rome"}[i%2]
			records = append(records, &kgo.Record{
				Topic: "orders", Key: []byte(city), Value: fmt.Appendf(nil, "%d-%d", round, i),
				Headers: []kgo.RecordHeader{{Key: "price", Value: fmt.Append(nil, i)}},
			})
		}
		must(t, producer.ProduceSync(ctx, records...).FirstErr())
		receive("berlin", (round+1)*messages/2)
		if round < rounds-1 {
			leader := c.Node(leaderOf(t, c, "orders"))
			must(t, leader.Kill())
			receive("dear", (round+1)*(messages-51))
			must(t, c.Restore(ctx, leader))
		}
	}
	receive("dear", rounds*(messages-51))
	for round := range rounds {
		for i := range messages {
			value := fmt.Sprintf("%d-%d", round, i)
			if got["berlin"][value] != (i%2 == 0) || got["dear"][value] != (i > 50) {
				t.Errorf("message %s: berlin %t, dear %t", value, got["berlin"][value], got["dear"][value])
			}
		}
	}
	eventually(t, "the queue is empty", func() bool {
		stored, err := queues.Stored(ctx, "orders")
		return err == nil && stored[0].Messages == 0
	})
}
