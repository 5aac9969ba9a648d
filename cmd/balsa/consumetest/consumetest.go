//go:build sim

// Package consumetest lets the simulation run `balsa consume`, whose package only the command line
// can import.
package consumetest

import (
	"context"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/server/platform"
)

// Follow is `balsa consume TOPIC --group GROUP`. It passes each record to read instead of printing
// it. The group may be empty.
func Follow(ctx context.Context, network platform.Dial, brokers []string, topic, group string, read func(*kgo.Record)) error {
	c := recordcmd.ConsumeCmd{Topics: []string{topic}, Group: group}
	c.Brokers, c.Network, c.Timeout, c.Profile = brokers, network, 10*time.Second, "none"
	show := func(_ io.Writer, r *kgo.Record) error {
		read(r)
		return nil
	}
	return c.Read(ctx, io.Discard, show, recordcmd.Position{Kind: recordcmd.FromStart}, true)
}
