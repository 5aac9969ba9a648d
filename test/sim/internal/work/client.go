package work

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/timers"
	"balsa/server/platform"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// Timeout is how long everything may take once the faults have ended. It is longer than TCP needs
// to notice a half-open connection.
const Timeout = 3 * time.Minute

// Client is a process of a client. Its methods are for one goroutine.
type Client struct {
	topic
	Ctx  context.Context
	Name string // of the process

	machine string // the same for the next process
	static  bool   // it is a static member of its group
	dial    platform.Dial
	kafka   *kgo.Client // see Kafka
	made    int         // IDs
	// lastRead has the last record that a poll returned, see isFalseLoss.
	lastRead map[place]*kgo.Record
	// For next.
	proving, proven bool
}

func newClient(ctx context.Context, t topic, name string, dial platform.Dial) *Client {
	return &Client{topic: t, Ctx: ctx, Name: name, dial: dial, lastRead: map[place]*kgo.Record{}}
}

func (c *Client) close() {
	if c.kafka != nil {
		c.kafka.Close()
	}
}

func (c *Client) brokers() (addresses []string) {
	if c.atSource {
		return []string{SourceAddress}
	}
	for _, n := range c.Cluster.Nodes() {
		addresses = append(addresses, n.Kafka)
	}
	rand.Shuffle(len(addresses), func(i, j int) { addresses[i], addresses[j] = addresses[j], addresses[i] })
	return addresses
}

// options returns more behind the options of all clients. Their timeouts are shorter than the
// defaults, so that they pass during a fault.
func (c *Client) options(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(c.brokers()...),
		kgo.ClientID(c.Name),
		kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
			defer cancel()
			return c.dial(ctx, network, address)
		}),
		kgo.AlwaysRetryEOF(),
		kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(200 * time.Millisecond),
		kgo.RequestTimeoutOverhead(3 * time.Second),
		kgo.ProduceRequestTimeout(3 * time.Second),
		kgo.RetryBackoffFn(func(fails int) time.Duration { return min(time.Second, 20*time.Millisecond<<min(fails, 6)) }),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
	}, more...)
}

// connect returns a new client of Kafka. The caller closes it.
func (c *Client) connect(options ...kgo.Opt) *kgo.Client {
	return must(kgo.NewClient(c.options(options...)...))
}

// must is for constructors that fail only if their options are wrong.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Kafka returns a client of Kafka that ends with c.
func (c *Client) Kafka() *kgo.Client {
	if c.kafka == nil {
		c.kafka = c.connect()
	}
	return c.kafka
}

// Dial returns the network of the client's machine.
func (c *Client) Dial() platform.Dial { return c.dial }

// Admin returns Kafka for administrative requests.
func (c *Client) Admin() *kadm.Client { return kadm.NewClient(c.Kafka()) }

// next waits until a writer's next operation is due. After the load it waits until the cluster has
// healed. It returns false once an operation has succeeded after that.
func (c *Client) next() bool {
	pause := time.Duration(rand.ExpFloat64() * float64(c.Pace))
	if c.Has(plan.Bursts) {
		// All clients of the work are five times as fast for a second, and then rest for four.
		const period = 5 * time.Second
		if pause /= 5; (c.History.Now()+pause)%period > time.Second {
			pause += period - (c.History.Now()+pause)%period
		}
	}
	if c.proving {
		return !c.proven && c.sleep(200*time.Millisecond)
	}
	if c.loads(pause) {
		return c.sleep(pause) && c.onDuty()
	}
	select {
	case <-c.healed:
		c.proving = true
		return c.Ctx.Err() == nil && c.onDuty()
	case <-c.Ctx.Done():
		return false
	}
}

// done tells next the result of an operation.
func (c *Client) done(err error) { c.proven = c.proving && err == nil }

func (c *Client) sleep(d time.Duration) bool { return timers.Sleep(c.Ctx, d) }

// Await calls try until it succeeds. After Timeout it returns the last error.
func (c *Client) Await(what string, try func(ctx context.Context) error) error {
	end := c.History.Now() + Timeout
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, 2*time.Second) {
		ctx, cancel := context.WithTimeout(c.Ctx, 15*time.Second)
		err := try(ctx)
		cancel()
		if err == nil {
			return nil
		}
		if c.History.Now() > end || !c.sleep(pause) {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
}

func (c *Client) newID() string {
	c.made++
	return fmt.Sprintf("%s-%d", c.Name, c.made)
}

// note records an event that is complete. It ends now, and begins now unless it says otherwise.
func (c *Client) note(e history.Event) {
	e.Client, e.Topic, e.Outcome = c.Name, cmp.Or(e.Topic, c.Topic), cmp.Or(e.Outcome, history.OK)
	e.End = cmp.Or(e.End, c.History.Now())
	e.Begin = cmp.Or(e.Begin, e.End)
	c.History.Add(e)
}

// call is an operation that has begun. It may be ended by any goroutine.
type call struct {
	client *Client
	number int
}

// begin records the start of an operation.
func (c *Client) begin(e history.Event) call {
	e.Client, e.Topic, e.Outcome, e.Begin = c.Name, cmp.Or(e.Topic, c.Topic), history.Unknown, c.History.Now()
	return call{c, c.History.Add(e)}
}

// refusal is an error which says that an operation had no effect.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// end records the result, and returns err. If err is nil, it also applies the changes to the event.
func (o call) end(err error, changes ...func(*history.Event)) error {
	now := o.client.History.Now()
	o.client.History.Update(o.number, func(e *history.Event) {
		if e.End = now; err == nil {
			e.Outcome = history.OK
			for _, change := range changes {
				change(e)
			}
			return
		}
		if o.client.Ctx.Err() == nil && !errors.Is(err, kgo.ErrAborting) { // otherwise the client has ended the call itself
			e.Err = err.Error()
		}
		if _, refused := errors.AsType[refusal](err); refused {
			e.Outcome = history.Failed
		}
	})
	return err
}

// Record runs an operation that no check models, and records its outcome.
func (c *Client) Record(what string, f func() error) error {
	call := c.begin(history.Event{Op: history.Other, Label: what, Offset: -1})
	return call.end(f())
}

// complain records an error that belongs to no operation.
func (c *Client) complain(what string, err error) {
	if err != nil && c.Ctx.Err() == nil {
		c.note(history.Event{Op: history.Other, Label: what, Offset: -1, Outcome: history.Unknown, Err: err.Error()})
	}
}
