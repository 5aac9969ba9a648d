// Package example shows a test that starts its own balsa with Testcontainers.
package example

import (
	"context"
	"testing"
	"time"

	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/wait"
	"github.com/twmb/franz-go/pkg/kgo"
)

// startBalsa returns the address of a new broker, which is removed when the test ends.
func startBalsa(ctx context.Context, t *testing.T) (string, error) {
	t.Helper()
	balsa, err := testcontainers.Run(ctx, "balsa:latest",
		testcontainers.WithExposedPorts("9092/tcp"),
		testcontainers.WithWaitStrategy(wait.ForHTTP("/advertise").WithPort("9092/tcp")))
	testcontainers.CleanupContainer(t, balsa)
	if err != nil {
		return "", err
	}
	return balsa.PortEndpoint(ctx, "9092/tcp", "")
}

func TestRecordComesBack(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	brokers, err := startBalsa(ctx, t)
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.AllowAutoTopicCreation(),
		kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("paid")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	fetches := client.PollRecords(ctx, 1)
	if records := fetches.Records(); len(records) != 1 || string(records[0].Value) != "paid" {
		t.Fatalf("got %v, error %v", records, fetches.Err())
	}
}
