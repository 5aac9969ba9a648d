//go:build e2e

package e2e

import (
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/config"
)

// A repeated message goes to the partition of the first one, and is stored once. If the message has
// become a dead letter, it can be moved back all the same.
func TestQueueTakesRepeatedMessagesOnce(t *testing.T) {
	t.Parallel()
	broker := inProcess(t, 1, func(*config.Config) {})[0]
	queues := queue.New(broker.Client(access.Caller{Principal: acl.User("web"), Host: "/127.0.0.1", ClientID: "web"}))
	ctx := within(t)
	_, err := queues.Create(ctx, queue.Spec{Name: "orders", Partitions: 5, Deduplicate: queue.DeduplicateID, Window: time.Hour})
	must(t, err)
	first := &kgo.Record{Value: []byte("17"), Headers: []kgo.RecordHeader{queue.DeduplicationID("order-17")}}
	must(t, queues.Send(ctx, "orders", first).FirstErr())
	for range 5 {
		again := &kgo.Record{Value: first.Value, Headers: first.Headers}
		if err := queues.Send(ctx, "orders", again).FirstErr(); err != nil || again.Partition != first.Partition || again.Offset != first.Offset {
			t.Errorf("at %d/%d and at %d/%d, %v", first.Partition, first.Offset, again.Partition, again.Offset, err)
		}
	}
	// Calls that run at once share batches, and each gets the offset of its own message.
	var sending sync.WaitGroup
	for i := range 50 {
		sending.Go(func() {
			m := &kgo.Record{Value: first.Value, Headers: first.Headers}
			if err := queues.Send(ctx, "orders", m).FirstErr(); err != nil || m.Offset != first.Offset {
				t.Errorf("call %d: at %d, %v", i, m.Offset, err)
			}
		})
	}
	sending.Wait()
	receive := func() queue.Receipt {
		t.Helper()
		messages, err := queues.Receive(ctx, "orders", queue.ReceiveOptions{Max: 9, Wait: 20 * time.Second})
		must(t, err)
		if len(messages) != 1 || string(messages[0].Value) != "17" {
			t.Fatalf("received %v", messages)
		}
		return messages[0].Receipt
	}
	queues.Reject(ctx, receive())
	for moved := 0; moved == 0; { // the dead letter is written after the answer
		report, err := queues.Redrive(ctx, "orders", queue.RedriveOptions{})
		must(t, err)
		moved = report.Moved
	}
	queues.Acknowledge(ctx, receive())
}
