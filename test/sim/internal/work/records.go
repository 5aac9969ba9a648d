package work

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/priority"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

const (
	labelHeader = "label"
	idHeader    = "id" // of a tombstone
	// lastKey is the key of the last record of each partition.
	lastKey   = "last"
	retention = 4 * time.Second
)

// configs returns the configs of the work's topic.
func (t topic) configs() map[string]string {
	configs := map[string]string{"internal.segment.bytes": strconv.Itoa(t.Plan.Settings.SegmentBytes)}
	if t.Plan.Settings.LazyFlush {
		configs["flush.messages"] = "1000000"
	}
	if t.Has(plan.Retention) {
		configs["retention.ms"] = strconv.FormatInt(retention.Milliseconds(), 10)
	}
	if t.Has(plan.Compaction) {
		configs["cleanup.policy"], configs["min.cleanable.dirty.ratio"] = "compact", "0.1"
		configs["segment.ms"], configs["delete.retention.ms"] = "2000", "2000"
	}
	if t.Plan.Archive != nil {
		maps.Copy(configs, ArchiveConfigs(t.Plan.Archive, t.CanBeTiered()))
	}
	if t.Stays() {
		configs["internal.segment.bytes"] = strconv.Itoa(plan.StayingSegmentBytes)
	}
	return configs
}

func (t topic) createTopic(c *Client, name string) error {
	if t.Has(plan.Inherited) {
		return t.inherit(c)
	}
	_, err := c.Admin().CreateTopic(c.Ctx, int32(t.Partitions), int16(t.Plan.Replicas), pointers(t.configs()), name)
	return err
}

func pointers(configs map[string]string) map[string]*string {
	all := map[string]*string{}
	for name, value := range configs {
		all[name] = &value
	}
	return all
}

// newRecord returns a record with a random key, and its event. Each key has one partition.
func (c *Client) newRecord() (*kgo.Record, history.Event) {
	key := rand.IntN(max(8, c.Partitions))
	if c.Has(plan.Compaction) {
		// Keys go out of use. Otherwise a new value would hide a deleted one that has returned.
		key += int(c.History.Now() / time.Second)
	}
	e := history.Event{Op: history.Send, ID: c.newID(), Key: fmt.Sprint("k", key), Partition: int32(key % c.Partitions), Offset: -1}
	if c.Has(plan.Compaction) && rand.IntN(5) == 0 {
		e.Label = history.Tombstone
	}
	return c.recordOf(e), e
}

func (c *Client) recordOf(e history.Event) *kgo.Record {
	filling := rand.IntN(200)
	if c.Has(plan.Large) && rand.IntN(4) == 0 {
		filling = rand.IntN(40 << 10)
	}
	r := &kgo.Record{Topic: c.Topic, Partition: e.Partition, Key: []byte(e.Key), Value: history.Value(e.ID, filling)}
	if e.Topic != "" {
		r.Topic = e.Topic
	}
	if e.Label != "" {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: labelHeader, Value: []byte(e.Label)})
	}
	if e.Label == history.Tombstone {
		r.Headers, r.Value = append(r.Headers, kgo.RecordHeader{Key: idHeader, Value: r.Value}), nil
	}
	return r
}

// eventOf returns the event of a record that was read.
func eventOf(op history.Op, r *kgo.Record) history.Event {
	e := history.Event{Op: op, Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Key: string(r.Key)}
	value := r.Value
	for _, h := range r.Headers {
		switch h.Key {
		case labelHeader:
			e.Label = string(h.Value)
		case priority.Header:
			e.Priority = priority.Of(h.Value)
		case idHeader:
			value = h.Value
		}
	}
	e.ID = history.IDOf(value)
	return e
}

// stored ends the call of a send.
func (o call) stored(partition int32, offset int64, err error) error {
	var send history.Event
	err = o.end(err, func(e *history.Event) {
		e.Partition, e.Offset = partition, offset
		send = *e
	})
	if c := o.client; err == nil && !c.atSource && !c.Has(plan.Compressed) && !c.Has(plan.Deduplicated) {
		c.Cluster.Acknowledged(&send)
	}
	return err
}

// producerOptions are those of an idempotent producer that keeps several batches in flight.
func (c *Client) producerOptions() []kgo.Opt {
	options := []kgo.Opt{kgo.ProducerLinger(0), kgo.MaxBufferedRecords(100), kgo.StopProducerOnDataLossDetected(), kgo.UnknownTopicRetries(-1)}
	if c.Has(plan.Compressed) {
		options = append(options, kgo.ProducerBatchCompression(pick(kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression())))
	}
	return options
}

func pick[T any](choices ...T) T { return choices[rand.IntN(len(choices))] }

// burst sends records without waiting for their answers.
type burst struct {
	client  *Client
	kafka   *kgo.Client
	results chan error
	sent    int
	aborted atomic.Bool
}

func (c *Client) newBurst(kafka *kgo.Client) *burst {
	const most = 1000
	return &burst{client: c, kafka: kafka, results: make(chan error, most)}
}

func (b *burst) send(r *kgo.Record, e history.Event) {
	call := b.client.begin(e)
	b.sent++
	b.kafka.Produce(b.client.Ctx, r, func(r *kgo.Record, err error) {
		// If franz-go is looking for a leader, it fails aborted records with that error.
		if b.aborted.Load() && (errors.Is(err, kerr.LeaderNotAvailable) || errors.Is(err, kerr.NotLeaderForPartition)) {
			err = kgo.ErrAborting
		}
		b.results <- call.stored(r.Partition, r.Offset, err)
	})
}

// abort gives up the records that are not sent yet.
func (b *burst) abort() error {
	b.aborted.Store(true)
	return b.kafka.AbortBufferedRecords(b.client.Ctx)
}

// wait returns the errors of the records.
func (b *burst) wait() (err error) {
	for range b.sent {
		select {
		case result := <-b.results:
			err = errors.Join(err, result)
		case <-b.client.Ctx.Done():
			return b.client.Ctx.Err()
		}
	}
	return err
}

// produce is an idempotent producer. During the load it does not wait for its answers.
func produce(c *Client) {
	options, most := c.producerOptions(), 3
	if c.Crowd > 0 { // a full buffer would hold back the records of healthy partitions
		options, most = append(options, kgo.MaxBufferedRecords(10_000)), 39
	}
	kafka := c.connect(options...)
	defer kafka.Close()
	for c.next() {
		b := c.newBurst(kafka)
		for range 1 + rand.IntN(most) {
			b.send(c.newRecord())
		}
		if c.proving {
			c.done(b.wait())
		}
	}
}

func (c *Client) consumerOptions(topic string) []kgo.Opt {
	options := []kgo.Opt{kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(2 * time.Second)}
	if c.Plan.Settings.FollowerReads {
		options = append(options, kgo.Rack(Rack(pick(c.Cluster.Nodes()...).ID)))
		if c.Plan.Has(plan.RemoveNode) { // only this leads it back from a follower that is gone, see docs/kafka.md
			options = append(options, kgo.RecheckPreferredReplicaInterval(time.Minute))
		}
	}
	return options
}

// Rack returns the rack of a node, in plans whose consumers read from followers.
func Rack(node int32) string { return fmt.Sprint("rack", node) }

// noteReads records the result of a poll, and returns its records.
func (c *Client) noteReads(op history.Op, group string, fetches kgo.Fetches) []*kgo.Record {
	fetches.EachError(func(_ string, _ int32, err error) {
		if !errors.Is(err, context.DeadlineExceeded) && !c.isFalseLoss(err) {
			c.complain("poll", err)
		}
	})
	records := fetches.Records()
	for _, r := range records {
		e := eventOf(op, r)
		e.Group = group
		c.note(e)
		c.lastRead[place{r.Topic, r.Partition}] = r
	}
	return records
}

// place is a partition of a topic.
type place struct {
	topic     string
	partition int32
}

// isFalseLoss reports whether err is a false alarm of franz-go. Its position moves past markers and
// aborted records, but keeps the epoch of the last record that it returned. If it skipped records
// of a later epoch, it takes the end of the earlier one for a truncation. It then skips them again.
func (c *Client) isFalseLoss(err error) bool {
	loss, ok := errors.AsType[*kgo.ErrDataLoss](err)
	if !ok {
		return false
	}
	last := c.lastRead[place{loss.Topic, loss.Partition}]
	return last == nil || last.Offset < loss.ResetTo && last.LeaderEpoch == loss.ConsumedToEpoch && last.LeaderEpoch == loss.ResetToEpoch
}

// reader returns a client that reads a topic from its start.
func reader(topic string) func(*Client) {
	return func(c *Client) {
		kafka := c.connect(c.consumerOptions(topic)...)
		defer kafka.Close()
		for c.Ctx.Err() == nil {
			c.noteReads(history.Read, "", kafka.PollFetches(c.Ctx))
		}
	}
}

// seal writes the last record of each partition.
func (t topic) seal(c *Client, name string) error { return t.sealWith(c, name, lastKey) }

func (t topic) sealWith(c *Client, name, key string) error {
	keep := []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}
	if t.Has(plan.Retention) {
		if _, err := c.Admin().AlterTopicConfigs(c.Ctx, keep, name); err != nil {
			return err
		}
	}
	for partition := range int32(t.Partitions) {
		e := history.Event{Op: history.Send, Topic: name, ID: c.newID(), Key: key, Partition: partition, Offset: -1}
		ctx, cancel := context.WithTimeout(c.Ctx, Timeout)
		call := c.begin(e)
		r, err := c.Kafka().ProduceSync(ctx, c.recordOf(e)).First()
		cancel()
		if call.stored(r.Partition, r.Offset, err) != nil {
			return fmt.Errorf("write the last record of %s/%d: %w", name, partition, err)
		}
	}
	return nil
}

// readAll reads a sealed topic as the final reader.
func (t topic) readAll(c *Client, name string) error { return t.readUpTo(c, name, lastKey, "") }

// readUpTo reads from the node in a rack, if that is not empty. The rack is the Group of the events.
func (t topic) readUpTo(c *Client, name, key, rack string) error {
	options := c.consumerOptions(name)
	if rack != "" {
		options = append(options, kgo.Rack(rack))
	}
	kafka := c.connect(options...)
	defer kafka.Close()
	ctx, cancel := context.WithTimeout(c.Ctx, Timeout)
	defer cancel()
	for open := t.Partitions; open > 0; {
		if ctx.Err() != nil {
			return fmt.Errorf("a new reader does not get to the end of %d partitions of %s", open, name)
		}
		for _, r := range c.noteReads(history.Final, rack, kafka.PollFetches(ctx)) {
			if string(r.Key) == key {
				open--
			}
		}
	}
	return c.Await("find the start of "+name, func(ctx context.Context) error {
		starts, err := c.Admin().ListStartOffsets(ctx, name)
		if err = errors.Join(err, starts.Error()); err == nil {
			starts.Each(func(o kadm.ListedOffset) {
				c.note(history.Event{Op: history.Start, Topic: name, Partition: o.Partition, Offset: o.Offset})
			})
		}
		return err
	})
}

// awaitReaders waits until the last records of a sealed topic were read, by a group or without one.
func (t topic) awaitReaders(c *Client, name, group string) error {
	return c.Await(fmt.Sprintf("the readers of %s (group %q) do not get to its end", name, group), func(context.Context) error {
		partitions := map[int32]bool{}
		for _, e := range t.History.Events(func(e *history.Event) bool {
			return e.Op == history.Read && e.Key == lastKey && e.Topic == name && e.Group == group
		}) {
			partitions[e.Partition] = true
		}
		if len(partitions) < t.Partitions {
			return fmt.Errorf("only in the partitions %v", partitions)
		}
		return nil
	})
}

// truncate deletes the older half of a partition's records.
func (t topic) truncate(c *Client, name string, seed uint64) bool {
	partition := int32(seed % uint64(t.Partitions))
	ends, err := c.Admin().ListEndOffsets(c.Ctx, name)
	end, found := ends.Lookup(name, partition)
	if err != nil || !found || end.Err != nil {
		return false
	}
	var offsets kadm.Offsets
	offsets.AddOffset(name, partition, end.Offset-end.Offset/int64(2+seed%8), -1)
	call := c.begin(history.Event{Op: history.Truncate, Topic: name, Partition: partition, Offset: offsets[name][partition].At})
	deleted, err := c.Admin().DeleteRecords(c.Ctx, offsets)
	if err = errors.Join(err, deleted.Error()); errors.Is(err, kerr.OffsetOutOfRange) {
		err = nil // another leader may not have applied as much yet
	}
	return call.end(err) == nil
}
