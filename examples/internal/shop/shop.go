// Package shop has the parts that the Go programs of the shop share.
package shop

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Order is the value of each record in the topic orders.
type Order struct {
	ID       string `json:"id"`
	Customer string `json:"customer"`
	Item     string `json:"item"`
	Cents    int    `json:"cents"`
}

// Decode returns the order in a record.
func Decode(record *kgo.Record) (Order, error) {
	var order Order
	err := json.Unmarshal(record.Value, &order)
	return order, err
}

// Connect returns a client of the brokers in BALSA_BROKERS, or of localhost:9092.
func Connect(options ...kgo.Opt) (*kgo.Client, error) {
	brokers := strings.Split(cmp.Or(os.Getenv("BALSA_BROKERS"), "localhost:9092"), ",")
	return kgo.NewClient(append(options, kgo.SeedBrokers(brokers...))...)
}

// CrashIfAsked ends the process as `kill -9` does, if CRASH_AT names the order. Each program calls it
// at its worst moment.
func CrashIfAsked(order Order) {
	if os.Getenv("CRASH_AT") == order.ID {
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	}
}

// Main runs a program and reports its error.
func Main(run func() error) {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
