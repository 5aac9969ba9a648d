// Command invoices writes a file for each order into the folder invoices.
//
// This service is newer than the shop. The topic keeps all orders, so the service replays them from
// offset 0, and then follows the new ones. Its consumer group remembers how far it got.
package main

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/internal/shop"
)

func main() { shop.Main(run) }

func run() error {
	if err := os.MkdirAll("invoices", 0o755); err != nil {
		return err
	}
	client, err := shop.Connect(
		kgo.ConsumerGroup("invoices"), kgo.ConsumeTopics("orders"),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), // for a group that has committed nothing yet
		kgo.DisableAutoCommit(),
		kgo.InstanceID("invoices-1"), // after a crash, the group does not wait for the dead member
	)
	if err != nil {
		return err
	}
	defer client.Close()

	ctx := context.Background()
	for {
		fetches := client.PollRecords(ctx, 5)
		fetches.EachError(func(_ string, _ int32, err error) { fmt.Fprintln(os.Stderr, err) }) // the client tries again
		for _, record := range fetches.Records() {
			if err := write(record); err != nil {
				return err
			}
		}
		// After a crash before this commit, the same files are written again. That does no harm.
		if err := client.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
}

func write(record *kgo.Record) error {
	order, err := shop.Decode(record)
	if err != nil { // a stream has no dead letters: the reader decides to skip a record
		fmt.Fprintf(os.Stderr, "skipped orders/%d@%d: %v\n", record.Partition, record.Offset, err)
		return nil
	}
	defer shop.CrashIfAsked(order)
	text := fmt.Appendf(nil, "%s: one %s, %d cents\n", order.Customer, order.Item, order.Cents)
	return os.WriteFile(filepath.Join("invoices", url.PathEscape(order.ID)+".txt"), text, 0o644)
}
