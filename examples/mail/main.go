// Command mail confirms each order at least once. Its mails are the lines that it prints.
//
// It sends the mail first, and acknowledges the message afterwards. After a crash between the two, the
// customer gets the mail twice. That is better than no confirmation.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/internal/shop"
)

func main() { shop.Main(run) }

func run() error {
	// A queue is a share group. Start more of this program, and each message goes to one of them.
	client, err := shop.Connect(kgo.ShareGroup("mail"), kgo.ConsumeTopics("orders"), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict())
	if err != nil {
		return err
	}
	defer client.Close()

	ctx := context.Background()
	for {
		fetches := client.PollRecords(ctx, 1)
		fetches.EachError(func(_ string, _ int32, err error) { fmt.Fprintln(os.Stderr, err) }) // the client tries again
		fetches.EachRecord(func(record *kgo.Record) { record.Ack(confirm(record)) })
		if err := client.FlushAcks(ctx); err != nil {
			return err
		}
	}
}

func confirm(record *kgo.Record) kgo.AckStatus {
	order, err := shop.Decode(record)
	if err != nil {
		return kgo.AckReject // another try would not help: it becomes a dead letter
	}
	if _, err := fmt.Printf("mail to %s: thank you for order %s\n", order.Customer, order.ID); err != nil {
		return kgo.AckRelease // it is delivered again
	}
	shop.CrashIfAsked(order)
	return kgo.AckAccept
}
