//go:build e2e

package e2e

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/config"
)

func TestQueueSettings(t *testing.T) {
	t.Parallel()
	broker := inProcess(t, 1, func(*config.Config) {})[0]
	queues := queue.New(broker.Client(access.Caller{Principal: acl.User("web"), Host: "/127.0.0.1", ClientID: "web"}))
	ctx := within(t)
	for _, name := range []string{"dead", "elsewhere"} {
		_, err := queues.Create(ctx, queue.Spec{Name: name, NoDeadLetters: true})
		must(t, err)
	}
	_, err := queues.Create(ctx, queue.Spec{Name: "jobs", DeadLetters: "dead", MaxDeliveries: 1, Configs: map[string]string{queue.ConfigDelay: "1"}})
	must(t, err)
	must(t, queues.Configure(ctx, "jobs", queue.Settings{
		Topic: map[string]string{queue.ConfigDelay: ""}, Group: map[string]string{queue.ConfigVisibility: "7000"},
	}))
	s, err := queues.Settings(ctx, "jobs")
	must(t, err)
	if s.Topic[queue.ConfigDelay] != "0" || s.Group[queue.ConfigVisibility] != "7000" || s.Group[queue.ConfigDeadLetters] != "dead" {
		t.Errorf("settings %v", s)
	}
	err = queues.Configure(ctx, "jobs", queue.Settings{Group: map[string]string{queue.ConfigVisibility: "1"}})
	if refused, ok := errors.AsType[*queue.ConfigError](err); !ok || refused.Config != queue.ConfigVisibility || !errors.Is(err, kerr.InvalidConfig) {
		t.Errorf("a wrong value: %v", err)
	}
	if _, err := queues.Settings(ctx, "missing"); !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("a queue that does not exist: %v", err)
	}

	// A dead letter can move to another queue.
	must(t, queues.Send(ctx, "jobs", &kgo.Record{Value: []byte("poison")}).FirstErr())
	messages, err := queues.Receive(ctx, "jobs", queue.ReceiveOptions{Wait: 20 * time.Second})
	must(t, err)
	queues.Reject(ctx, messages[0].Receipt)
	for moved := 0; moved == 0; { // the dead letter is written after the answer
		report, err := queues.Redrive(ctx, "dead", queue.RedriveOptions{Own: true, To: "elsewhere"})
		must(t, err)
		moved = report.Moved
	}
	if messages, err = queues.Receive(ctx, "elsewhere", queue.ReceiveOptions{Wait: 20 * time.Second}); err != nil || string(messages[0].Value) != "poison" {
		t.Errorf("moved %v, %v", messages, err)
	}

	// A queue can be deleted after its dead-letter topic.
	for _, name := range []string{"dead", "jobs"} {
		if _, err := queues.Delete(ctx, name, false); err != nil {
			t.Errorf("delete %s: %v", name, err)
		}
	}
	if names, err := queues.Names(ctx); err != nil || len(names) != 1 || names[0] != "elsewhere" {
		t.Errorf("queues %v, %v", names, err)
	}
}

// A queue can be dropped while a client waits for its messages. The client gets an error then.
func TestDropWhileReceiving(t *testing.T) {
	t.Parallel()
	broker := inProcess(t, 1, func(*config.Config) {})[0]
	queues := queue.New(broker.Client(access.Caller{Principal: acl.User("web"), Host: "/127.0.0.1", ClientID: "web"}))
	ctx := within(t)
	_, err := queues.Create(ctx, queue.Spec{Name: "jobs", NoDeadLetters: true})
	must(t, err)
	must(t, queues.Send(ctx, "jobs", &kgo.Record{Value: []byte("first")}).FirstErr())
	received, ended := make(chan bool, 1), make(chan error, 1)
	go func() {
		for {
			messages, err := queues.Receive(ctx, "jobs", queue.ReceiveOptions{Wait: 20 * time.Second})
			if err != nil {
				ended <- err
				return
			}
			received <- len(messages) > 0
		}
	}()
	if !<-received {
		t.Fatal("no message")
	}
	must(t, queues.Drop(ctx, "jobs"))
	if err := <-ended; !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("the receiver got %v", err)
	}
}
