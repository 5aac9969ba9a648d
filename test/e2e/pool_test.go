//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/config"
)

// Many calls on every broker share members, and still each message is received once. Messages of a
// queue that was deleted and created again reach them, too.
func TestPooledReceivers(t *testing.T) {
	t.Parallel()
	brokers := inProcess(t, 3, func(*config.Config) {})
	pools := make([]*queue.Pool, len(brokers))
	for i, b := range brokers {
		pools[i] = queue.NewPool(queue.New(b.Client(access.Caller{Principal: acl.User("web"), Host: "/127.0.0.1", ClientID: "web"})))
	}
	_, err := pools[0].Create(within(t), queue.Spec{Name: "jobs", Partitions: 6})
	must(t, err)
	const receivers, messages = 10, 300 // receivers at each broker
	ctx, stop := context.WithCancel(within(t))
	received, createdAgain := make(chan queue.Message, messages), make(chan struct{})
	receive := func(pool *queue.Pool) {
		for ctx.Err() == nil {
			some, err := pool.Receive(ctx, "jobs", queue.ReceiveOptions{Max: 3, Wait: 20 * time.Second})
			for _, message := range some {
				for _, err := range pool.Acknowledge(within(t), message.Receipt) {
					t.Error(err)
				}
				received <- message
			}
			_, noGroup := errors.AsType[*queue.GroupError](err)
			if noGroup || errors.Is(err, kerr.UnknownTopicOrPartition) {
				<-createdAgain
			} else if err != nil && ctx.Err() == nil {
				t.Error(err)
			}
		}
	}
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for i := range receivers * len(pools) {
		running.Go(func() { receive(pools[i%3]) })
	}
	for i := range messages {
		must(t, pools[i%3].Send(within(t), "jobs", &kgo.Record{Value: fmt.Append(nil, i)}).FirstErr())
	}
	seen := map[string]bool{}
	for range messages {
		message := <-received
		if seen[string(message.Value)] || message.Deliveries != 1 {
			t.Errorf("message %s: delivery %d", message.Value, message.Deliveries)
		}
		seen[string(message.Value)] = true
	}
	_, err = pools[1].Delete(within(t), "jobs", true)
	must(t, err)
	_, err = pools[2].Create(within(t), queue.Spec{Name: "jobs", Partitions: 6})
	must(t, err)
	close(createdAgain)
	must(t, pools[0].Send(within(t), "jobs", &kgo.Record{Value: []byte("new")}).FirstErr())
	if message := <-received; string(message.Value) != "new" {
		t.Errorf("received %s from the new queue", message.Value)
	}
}
