//go:build large

package large

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/testenv"
	queues "balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/priority"
	"balsa/test/harness"
)

var busyRun = flag.Int("busy-run", 20, "messages of the busy key between two others in TestBacklogOfABusyKey; 1 is the worst case")

const (
	// mostMemory is the promise for a node with ten million waiting messages in one partition.
	mostMemory = 300_000_000
	manyKeys   = 10_000
)

// backlog is a fair queue of one partition in which many messages wait.
type backlog struct {
	*suite
	queues *queues.Queues
	value  []byte
	// whileReading is how many more messages may pass while a leader reads the backlog for its index. It
	// delivers meanwhile, but only to the keys that it has reached.
	whileReading int
}

func newBacklog(t *testing.T, configs ...string) *backlog {
	t.Helper()
	if *seeds != "" {
		testenv.Skip(t, "it starts its own nodes")
	}
	b := &backlog{suite: newSuite(t), value: make([]byte, 100)}
	b.queues = queues.New(b.NewClient(b.Brokers))
	_, err := b.queues.Create(b.Within(timeout), queues.Spec{
		Name: topic, Groups: []string{group}, Partitions: 1, Replicas: int16(*replicas),
	})
	b.Must(err)
	b.configureGroup(append(configs, keylimit.ConfigFair+"=true")...)
	return b
}

// TestBacklogOfManyKeys has messages of 10,000 keys. A message of another key waits for one turn of each.
func TestBacklogOfManyKeys(t *testing.T) {
	b := newBacklog(t)
	b.write(*waiting**times, func(i int, r *kgo.Record) { r.Key = tenant(i) })
	b.whileReading = *waiting * *times / 2
	b.pass(manyKeys + 2*pollSize)
}

// TestBacklogOfABusyKey has a key at its limit. Messages of other keys lie between its messages, and
// are drained.
func TestBacklogOfABusyKey(t *testing.T) {
	const busy = "busy"
	b := newBacklog(t, keylimit.ConfigInFlight+keylimit.For+busy+"=0")
	others, period := *waiting**times / *busyRun, *busyRun+1
	b.write(others*period, func(i int, r *kgo.Record) {
		if r.Key = []byte(busy); i%period == *busyRun {
			r.Key = tenant(i / period)
		}
	})
	used := func() time.Duration {
		cpu, err := harness.CPUTime(b.Cluster.PIDs()...)
		b.Must(err)
		return cpu
	}
	began, before, worker := time.Now(), used(), b.member(5000)
	const part = 100_000 // has a timeout of its own
	for left := others; left > 0; left -= part {
		b.take(worker, min(left, part))
	}
	b.Must(worker.LeaveGroupContext(b.Within(timeout)))
	t.Logf("%d messages of other keys were drained in %v, with %v of the nodes' processor time",
		others, time.Since(began).Round(time.Millisecond), used()-before)
	b.pass(0)
}

// TestBacklogOfDelays has only delayed messages, each with a time of its own within a year.
func TestBacklogOfDelays(t *testing.T) {
	b := newBacklog(t)
	b.write(*waiting**times, func(i int, r *kgo.Record) {
		r.Key, r.Headers = tenant(i), []kgo.RecordHeader{b.farDelay()}
	})
	b.pass(0)
	b.restart()
}

// TestBacklogOfDelaysThatEnd has as many messages, but one in fifty comes due, in no order. So all
// parts of the window change while a worker takes them.
func TestBacklogOfDelaysThatEnd(t *testing.T) {
	const period = 50
	b := newBacklog(t)
	all := *waiting * *times
	spread := time.Duration(all) * 5 * time.Microsecond // about as long as the writing takes
	from := time.Now().Add(spread)
	b.write(all, func(i int, r *kgo.Record) {
		delay := b.farDelay()
		if i%period == 0 {
			delay = queues.Delay(max(time.Until(from), 0) + b.Random(spread))
		}
		r.Key, r.Headers = tenant(i), []kgo.RecordHeader{delay}
	})
	worker := b.member(5000)
	const part = 10_000 // has a timeout of its own
	for left := (all + period - 1) / period; left > 0; left -= part {
		b.take(worker, min(left, part))
	}
	b.checkMemory()
}

func (b *backlog) farDelay() kgo.RecordHeader {
	return queues.Delay(time.Hour + b.Random(365*24*time.Hour))
}

// restart stops the nodes that run, which saves their states, and starts all nodes again. Then it
// sends messages behind the backlog.
func (b *backlog) restart() {
	b.Helper()
	for _, n := range b.Cluster.Nodes {
		if n.Running() {
			b.Must(n.Stop(timeout))
		}
	}
	b.Must(b.Cluster.Start(b.Within(timeout)))
	b.Logf("all nodes were restarted")
	b.pass(0)
}

// TestBacklogOfLowPriority has only low messages. A high one is the first to be delivered.
func TestBacklogOfLowPriority(t *testing.T) {
	b := newBacklog(t)
	level := func(l priority.Level) kgo.RecordHeader {
		return kgo.RecordHeader{Key: priority.Header, Value: []byte(l.String())}
	}
	low := []kgo.RecordHeader{level(priority.Low)}
	b.write(*waiting, func(_ int, r *kgo.Record) { r.Headers = low })
	b.pass(0, level(priority.High))
}

// tenant returns the key of the i-th message. Neighbours have different keys.
func tenant(i int) []byte { return fmt.Appendf(nil, "tenant-%d", i*7919%manyKeys) }

// write sends n messages of 100 bytes.
func (b *backlog) write(n int, complete func(i int, r *kgo.Record)) {
	b.Helper()
	began := time.Now()
	b.writeWith(b.producer(), n, complete)
	b.Logf("%d messages were written in %v", n, time.Since(began).Round(time.Millisecond))
}

func (b *backlog) producer(opts ...kgo.Opt) *kgo.Client {
	usual := []kgo.Opt{kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression())}
	return b.NewClient(b.Brokers, append(usual, opts...)...)
}

func (b *backlog) writeWith(cl *kgo.Client, n int, complete func(i int, r *kgo.Record)) {
	b.Helper()
	promise := kgo.AbortingFirstErrPromise(cl)
	for i := range n {
		r := &kgo.Record{Value: b.value}
		complete(i, r)
		cl.Produce(b.Context(), r, promise.Promise())
	}
	b.Must(promise.Err())
}

// pass sends messages behind the backlog. At most ahead other messages may be delivered before each.
// The leader of the last one is killed before a worker asks.
func (b *backlog) pass(ahead int, headers ...kgo.RecordHeader) {
	b.Helper()
	const first, next, failover = "at the first receive", "at the next receive", "after the leader was killed"
	for _, when := range []string{first, next, failover} {
		most := ahead
		if when != next {
			most += b.whileReading
		}
		sent := b.queues.Send(b.Within(timeout), topic, &kgo.Record{
			Key: []byte(when), Value: b.value, Headers: headers,
		})
		b.Must(sent.FirstErr())
		if when == failover {
			b.checkMemory()
			b.Must(b.leader().Kill())
		}
		began := time.Now()
		before := b.receiveUntil(sent[0].Record.Offset, most)
		b.Logf("%s: the message behind the backlog came after %v and %d others", when, time.Since(began).Round(time.Millisecond), before)
		if before > most {
			b.Fatalf("%s: want at most %d others", when, most)
		}
	}
	b.checkMemory()
}

const pollSize = 500

// receiveUntil accepts messages until one at an offset has come, or more than ahead others. It returns
// the number of the others.
func (b *backlog) receiveUntil(offset int64, ahead int) (others int) {
	b.Helper()
	for ctx, found := b.Within(timeout), false; !found && others <= ahead; {
		messages, err := b.queues.Receive(ctx, topic, queues.ReceiveOptions{Group: group, Max: min(ahead+1, pollSize), Wait: time.Second})
		if err != nil && ctx.Err() != nil {
			b.Fatalf("the message at offset %d does not come: %v", offset, err)
		}
		var receipts []queues.Receipt
		for _, m := range messages {
			receipts = append(receipts, m.Receipt)
		}
		if found = slices.ContainsFunc(messages, func(m queues.Message) bool { return m.Record.Offset == offset }); !found {
			others += len(messages)
		}
		for _, err := range b.queues.Acknowledge(ctx, receipts...) {
			b.Must(err)
		}
		b.Must(ctx.Err())
	}
	return others
}

func (b *backlog) leader() (leader *harness.Node) {
	b.Helper()
	b.Eventually("find the leader", timeout, func(ctx context.Context) error {
		m, err := b.Admin.Metadata(ctx, topic)
		if err == nil {
			if err = m.Topics[topic].Partitions[0].Err; err == nil {
				leader = b.Cluster.Node(m.Topics[topic].Partitions[0].Leader)
			}
		}
		return err
	})
	return leader
}

// checkMemory logs the memory of the nodes that run, and compares their peaks with mostMemory.
func (b *backlog) checkMemory() {
	b.Helper()
	leader := b.leader()
	for _, n := range b.Cluster.Nodes {
		if !n.Running() {
			continue
		}
		now, err := harness.Memory(n.PID())
		b.Must(err)
		peak, err := harness.PeakMemory(n.PID())
		b.Must(err)
		b.Logf("  node %d (leader: %t) has %d MB, at its peak %d MB", n.ID, n == leader, now/1e6, peak/1e6)
		if peak > mostMemory {
			b.Errorf("node %d had %d MB, want at most %d", n.ID, peak/1e6, int(mostMemory/1e6))
		}
	}
}
