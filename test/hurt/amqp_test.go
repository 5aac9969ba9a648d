//go:build hurt

package hurt

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"balsa/internal/timers"
	"balsa/protocol/amqp"
	"balsa/test/harness"
	"balsa/test/harness/amqpclient"
)

// TestHurtAMQP lets user a do harm at the AMQP port. User b publishes and consumes meanwhile, and
// afterwards, while a's connections are still open.
func TestHurtAMQP(t *testing.T) {
	for _, c := range amqpCases {
		t.Run(strings.ReplaceAll(c.name, " ", "-"), func(t *testing.T) {
			s := newTeams(t, strings.Fields(c.flags)...)
			a, b := s.login(t, "a"), s.login(t, "b")
			other := b.connect()
			other.Do(&amqp.QueueDeclare{Queue: "b-jobs"}, &amqp.BasicConsume{Queue: "b-jobs", NoAck: true})
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			var working errgroup.Group
			var slowest time.Duration
			working.Go(func() (err error) {
				for err == nil && timers.Sleep(ctx, 20*time.Millisecond) {
					begin := time.Now()
					err = roundTrip(other)
					slowest = max(slowest, time.Since(begin))
				}
				return err
			})
			c.harm(a)
			stop()
			b.must(working.Wait())
			b.must(roundTrip(other))
			b.connect().Do(&amqp.QueueDeclare{Queue: "b-new"}, &amqp.BasicConsume{Queue: "b-new"})
			memory, err := harness.PeakMemory(s.node.PID())
			b.must(err)
			t.Logf("b's slowest message took %v; node had %d MiB", slowest.Round(time.Millisecond), memory>>20)
		})
	}
}

// roundTrip publishes and receives a message that needs memory from the node's limits.
func roundTrip(c *amqpclient.Conn) error {
	err := c.Publish(amqpclient.Message{Key: "b-jobs", Body: strings.Repeat("x", 100_000)})
	if err == nil {
		_, err = c.Delivery()
	}
	if err != nil {
		return fmt.Errorf("the other user: %w", err)
	}
	return nil
}

// connect connects to the AMQP port, and opens channel 1.
func (u *user) connect() *amqpclient.Conn {
	u.t.Helper()
	c := amqpclient.Connect(u.t, amqpclient.Options{Address: u.amqp, User: u.name, Password: password})
	c.Do()
	return c
}

// onChannels sends a method on each of n channels from number 2 on, and then reads the replies.
func onChannels(c *amqpclient.Conn, n int, method func(i int) amqp.Method) (err error) {
	var frames []byte
	for i := range n {
		frames = amqp.AppendMethod(frames, uint16(2+i), method(i))
	}
	for c.Write(frames); n > 0 && err == nil; n-- {
		_, err = c.Reply()
	}
	return err
}

func openChannel(int) amqp.Method { return &amqp.ChannelOpen{} }

func addChannels(u *user) adder {
	return func(int) error { return onChannels(u.connect(), 500, openChannel) }
}

func addBindings(u *user) adder {
	c, name := u.connect(), u.own("exchange")
	c.Do(&amqp.ExchangeDeclare{Exchange: name, Type: "headers"})
	return func(n int) error {
		b := amqp.Bind{Source: name, Destination: name, Arguments: amqp.Table{}.With(fmt.Sprint(n), long)}
		_, err := c.Call(&amqp.ExchangeBind{Bind: b})
		return err
	}
}

// getLargerMessages reaches the limit with basic.get, because a publisher would first wait for room.
func getLargerMessages(u *user) adder {
	c, name, queues := u.connect(), u.own("large"), u.queues()
	c.Do(&amqp.QueueDeclare{Queue: name, Exclusive: true})
	return func(n int) error {
		u.must(queues.Send(u.Within(waitTimeout), name, &kgo.Record{Value: make([]byte, 100_000<<n)}).FirstErr())
		_, err := c.Call(&amqp.BasicGet{Queue: name, NoAck: true})
		return err
	}
}
