// This program uses each Go name that the manual of the last release shows. If the manual gains a name,
// add it here at the next release.
package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/broker"
	"balsa/protocol/queue"
	"balsa/server"
	"balsa/server/config"
)

func main() {
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	folder, err := os.MkdirTemp("", "program-")
	check(err)
	defer os.RemoveAll(folder)

	kafka, err := broker.Open(broker.Topic("greetings", 1), broker.Dir(folder),
		broker.Logger(slog.New(slog.DiscardHandler)), broker.Settings(func(c *config.Config) { c.AutoCreate = false }))
	check(err)
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.Addresses()...), kgo.ConsumeTopics("greetings"))
	check(err)
	check(client.ProduceSync(ctx, &kgo.Record{Topic: "greetings", Value: []byte("hello from a program")}).FirstErr())
	for _, record := range client.PollFetches(ctx).Records() {
		fmt.Println(string(record.Value))
	}
	client.Close()
	check(kafka.Close())
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// docs/embedding.md, "In a test".
func _(t *testing.T) []string {
	kafka := broker.Start(t, broker.Nodes(3), broker.Registry(), broker.SQS(), broker.AMQP())
	return []string{kafka.Registry(), kafka.SQS(), kafka.AMQP()}
}

// docs/embedding.md, "In a program".
func _(ctx context.Context) error {
	cfg := config.Default()
	cfg.DataDir, cfg.Listen = "my-data", "localhost:9095"
	node, err := server.New(cfg, slog.Default())
	if err != nil {
		return err
	}
	go func() {
		<-node.Ready()
		_ = node.Client
	}()
	return node.Run(ctx)
}

// docs/jobs.md, docs/queues-reference.md and docs/schedules.md.
func _(ctx context.Context, client *kgo.Client, id queue.ID, receipt queue.Receipt) {
	q := queue.New(client)
	_, _ = q.Create(ctx, queue.Spec{Name: "jobs", Fair: true, PerKey: "1", Rate: "10/s", Unique: true})
	check(q.SetLimit(ctx, "jobs", queue.Limit{Key: "customer"}))
	_, _ = q.Pause(ctx, "jobs", "")
	_, _ = q.Resume(ctx, "jobs", "")
	check(q.CheckDelay(ctx, time.Hour))
	headers := []kgo.RecordHeader{queue.High.Header(), queue.Delay(time.Hour), queue.DeliverAt(time.Now())}
	var _ bool = queue.IsDuplicate(&kgo.Record{Headers: headers})
	_, _ = q.Cancel(ctx, id)
	_, _ = q.CancelRunning(ctx, id)
	_, _ = q.Promote(ctx, id)
	check(q.Fail(ctx, queue.Failure{Reason: "no paper"}, receipt)[receipt])
	check(q.CreateSchedule(ctx, queue.Schedule{Name: "nightly", Queue: "jobs", Cron: "0 3 * * *"}))
}
