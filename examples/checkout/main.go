// Command checkout places one order: checkout ID CUSTOMER ITEM CENTS.
//
// The customer waits only until the order is on disk. Payment, mail and stock follow in the
// background, even if their programs are down right now.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"example.com/shop/internal/shop"
)

func main() { shop.Main(run) }

func run() error {
	if len(os.Args) != 5 {
		return errors.New("usage: checkout ID CUSTOMER ITEM CENTS")
	}
	cents, err := strconv.Atoi(os.Args[4])
	if err != nil {
		return err
	}
	order := shop.Order{ID: os.Args[1], Customer: os.Args[2], Item: os.Args[3], Cents: cents}
	value, err := json.Marshal(order)
	if err != nil {
		return err
	}
	client, err := shop.Connect()
	if err != nil {
		return err
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	// The key keeps the orders of one customer in one partition, and so in their order.
	record := &kgo.Record{Topic: "orders", Key: []byte(order.Customer), Value: value}
	if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
		return fmt.Errorf("place order %s: %w", order.ID, err)
	}
	// A customer who gets no answer clicks again, and the topic has the order twice. So the id comes
	// from the shopping cart, and lets the other programs recognise the second one.
	shop.CrashIfAsked(order)
	fmt.Printf("order %s is placed\n", order.ID)
	return nil
}
