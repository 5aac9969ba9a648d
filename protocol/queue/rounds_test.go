package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
)

// fakeCluster has a topic of three partitions. It stores a producer's batch only once.
type fakeCluster struct {
	mu        sync.Mutex
	producers int64
	batches   [][]string      // the values of the stored batches
	partition []int32         // of each batch
	numbers   map[string]bool // of the stored batches
	refuse    func(values []string) *kerr.Error
	acked     []string // the offsets of each ShareAcknowledge
	// hold, if set, is called before a batch is answered, with its place in batches.
	hold func(ctx context.Context, i int) error
}

func (c *fakeCluster) Broker(int) *fakeCluster { return c }

func (c *fakeCluster) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	switch req := request.(type) {
	case *kmsg.MetadataRequest:
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		topic := kmsg.NewMetadataResponseTopic()
		topic.Topic = req.Topics[0].Topic
		for i := range int32(3) {
			p := kmsg.NewMetadataResponseTopicPartition()
			p.Partition, p.Leader = i, i
			topic.Partitions = append(topic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, topic)
		return resp, nil
	case *kmsg.InitProducerIDRequest:
		c.mu.Lock()
		defer c.mu.Unlock()
		resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
		c.producers++
		resp.ProducerID = c.producers
		return resp, nil
	case *kmsg.ProduceRequest:
		return c.produce(ctx, req)
	case *kmsg.ShareAcknowledgeRequest:
		return c.acknowledge(ctx, req)
	}
	return nil, kerr.UnsupportedVersion
}

func (c *fakeCluster) produce(ctx context.Context, req *kmsg.ProduceRequest) (kmsg.Response, error) {
	to := &req.Topics[0].Partitions[0]
	answer := kmsg.NewProduceResponseTopicPartition()
	answer.Partition = to.Partition
	b := batch.Batch(to.Records)
	h := b.Header()
	var values []string
	records := b.Records(batch.DefaultMaxInflate)
	defer records.Close()
	for records.Next() {
		rec := records.Record()
		values = append(values, string(rec.Value))
	}
	c.mu.Lock()
	i := len(c.batches)
	if numbers := fmt.Sprint(to.Partition, h.ProducerID, h.BaseSequence); c.refuse != nil && c.refuse(values) != nil {
		answer.ErrorCode = c.refuse(values).Code
	} else if !c.numbers[numbers] {
		for _, earlier := range c.batches {
			answer.BaseOffset += int64(len(earlier)) // one sequence of offsets for all partitions
		}
		c.batches, c.partition = append(c.batches, values), append(c.partition, to.Partition)
		c.numbers[numbers] = true
	}
	hold := c.hold
	c.mu.Unlock()
	if hold != nil {
		if err := hold(ctx, i); err != nil {
			return nil, err
		}
	}
	resp := req.ResponseKind().(*kmsg.ProduceResponse)
	topic := kmsg.NewProduceResponseTopic()
	topic.Partitions = append(topic.Partitions, answer)
	resp.Topics = append(resp.Topics, topic)
	return resp, nil
}

// acknowledge refuses offset 13, and all that are acknowledged with it.
func (c *fakeCluster) acknowledge(ctx context.Context, req *kmsg.ShareAcknowledgeRequest) (kmsg.Response, error) {
	answer := kmsg.NewShareAcknowledgeResponseTopicPartition()
	answer.Partition = req.Topics[0].Partitions[0].Partition
	var offsets []string
	for _, b := range req.Topics[0].Partitions[0].AcknowledgementBatches {
		for offset := b.FirstOffset; offset <= b.LastOffset; offset++ {
			if offsets = append(offsets, fmt.Sprint(offset)); offset == 13 {
				answer.ErrorCode = kerr.InvalidRecordState.Code
			}
		}
	}
	c.mu.Lock()
	i := len(c.acked)
	c.acked = append(c.acked, strings.Join(offsets, " "))
	c.mu.Unlock()
	if err := c.hold(ctx, i); err != nil {
		return nil, err
	}
	resp := req.ResponseKind().(*kmsg.ShareAcknowledgeResponse)
	topic := kmsg.NewShareAcknowledgeResponseTopic()
	topic.Partitions = append(topic.Partitions, answer)
	resp.Topics = append(resp.Topics, topic)
	return resp, nil
}

// stored returns the values of each batch.
func (c *fakeCluster) stored() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []string
	for _, values := range c.batches {
		all = append(all, strings.Join(values, " "))
	}
	return strings.Join(all, ", ")
}

// testRounds runs a test with a cluster whose first batch is on its way until release is called.
func testRounds(t *testing.T, test func(t *testing.T, c *fakeCluster, q *Queues, release func())) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		held := make(chan struct{})
		c := &fakeCluster{numbers: map[string]bool{}, hold: func(_ context.Context, i int) error {
			if i == 0 {
				<-held
			}
			return nil
		}}
		release := sync.OnceFunc(func() { close(held) })
		test(t, c, New(c), release)
		release()
		synctest.Wait()
	})
}

// sendEach sends each value in a call of its own, one after another, and returns the results when all have one.
func sendEach(ctx context.Context, q *Queues, values ...string) (wait func() string) {
	results := make([]string, len(values))
	var sending sync.WaitGroup
	for i, value := range values {
		sending.Go(func() {
			r := &kgo.Record{Value: []byte(value)}
			err := q.Send(ctx, "q", r).FirstErr()
			if results[i] = fmt.Sprintf("%s@%d", value, r.Offset); err != nil {
				results[i] = value + ": " + err.Error()
			}
		})
		synctest.Wait()
	}
	return func() string { sending.Wait(); return strings.Join(results, " ") }
}

func TestSendSharesRounds(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, release func()) {
		first := sendEach(t.Context(), q, "a")
		others := sendEach(t.Context(), q, "b", "c", "d")
		release()
		if got := first() + " " + others(); got != "a@0 b@1 c@2 d@3" {
			t.Error(got)
		}
		sendEach(t.Context(), q, "e")()
		sendEach(t.Context(), q, "f")()
		if got := c.stored(); got != "a, b c d, e, f" {
			t.Errorf("batches: %s", got)
		}
		if slices.Sort(c.partition[1:]); !slices.Equal(c.partition[1:], []int32{0, 1, 2}) {
			t.Errorf("three rounds went to partitions %v", c.partition[1:])
		}
		if len(q.sends.gathered) > 0 {
			t.Errorf("an idle queue is remembered: %v", q.sends.gathered)
		}
	})
}

// A message that the broker refuses does no harm to those that it travels with.
func TestSendSplitsRefusedBatches(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, release func()) {
		c.refuse = func(values []string) *kerr.Error {
			if slices.Contains(values, "bad") {
				return kerr.InvalidRecord
			}
			return nil
		}
		first := sendEach(t.Context(), q, "a")
		others := sendEach(t.Context(), q, "b", "c", "d", "e", "f", "bad", "g")
		release()
		first()
		want := "b@1 c@2 d@3 e@4 f@5 bad: " + kerr.InvalidRecord.Error() + " g@6"
		if got := others(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	})
}

// After a failure that says nothing about a message, those behind it are not sent. So a client that
// sends all failed ones again keeps their order.
func TestSendKeepsTheOrderAfterFailures(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, release func()) {
		release()
		c.refuse = func(values []string) *kerr.Error {
			if strings.HasPrefix(values[0], "2") {
				return kerr.NotEnoughReplicas
			}
			return nil
		}
		var records []*kgo.Record
		for _, digit := range []string{"1", "2", "3"} {
			records = append(records, &kgo.Record{Key: []byte("k"), Value: []byte(strings.Repeat(digit, batchBytes/2+1))})
		}
		results := q.Send(t.Context(), "q", records...)
		if results[0].Err != nil || !errors.Is(results[1].Err, kerr.NotEnoughReplicas) || results[2].Err == nil {
			t.Errorf("%v, %v, %v", results[0].Err, results[1].Err, results[2].Err)
		}
		if len(c.batches) != 1 {
			t.Errorf("%d batches are stored", len(c.batches))
		}
	})
}

func TestSendWithoutWaitingCallers(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, release func()) {
		first := sendEach(t.Context(), q, "a")
		b := sendEach(t.Context(), q, "b")
		ctx, leave := context.WithCancel(t.Context())
		gone := sendEach(ctx, q, "c")
		d := sendEach(t.Context(), q, "d")
		leave()
		if got := gone(); got != "c: context canceled" {
			t.Error(got)
		}
		release()
		if got := first() + b() + d(); got != "a@0b@1d@2" || c.stored() != "a, b d" {
			t.Errorf("%s, batches: %s", got, c.stored())
		}
	})
}

// Nobody knows whether the message of a caller that left was stored. The next one must be.
func TestSendAfterACallerLeft(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, _ func()) {
		c.hold = func(ctx context.Context, i int) error {
			if i == 0 {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		ctx, leave := context.WithCancel(t.Context())
		gone := sendEach(ctx, q, "a")
		leave()
		gone()
		if got := sendEach(t.Context(), q, "b")(); got != "b@1" {
			t.Errorf("%s, batches: %s", got, c.stored())
		}
	})
}

// A leader that does not answer holds up the other messages only for a moment.
func TestSendPassesAStuckLeader(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, release func()) {
		begun := time.Now()
		first := sendEach(t.Context(), q, "a")
		if got := sendEach(t.Context(), q, "b", "c")(); got != "b@1 c@2" || time.Since(begun) != roundTime {
			t.Errorf("%s after %v", got, time.Since(begun))
		}
		release()
		first()
	})
}

// Nobody waits for a full disk until the end of Patience, but a failed disk gets another leader soon.
func TestSendToAFullDisk(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, release func()) {
		release()
		begun, full := time.Now(), 2*time.Second
		c.refuse = func([]string) *kerr.Error {
			if time.Since(begun) < full {
				return kerr.KafkaStorageError
			}
			return nil
		}
		if got := sendEach(t.Context(), q, "a")(); got != "a@0" {
			t.Errorf("after another leader took over: %s", got)
		}
		full = DefaultPatience
		if result := q.Send(t.Context(), "q", &kgo.Record{Value: []byte("b")}); !errors.Is(result.FirstErr(), kerr.KafkaStorageError) {
			t.Errorf("on a full disk: %v", result.FirstErr())
		}
		if took := time.Since(begun); took > DefaultPatience/2 {
			t.Errorf("the caller learned that after %v", took)
		}
	})
}

// The first attempt is stored, although it gets a storage error.
func TestSendBlockingStoresOnce(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, _ func()) {
		repaired := time.Now().Add(3 * DefaultPatience)
		c.hold = func(context.Context, int) error {
			switch left := time.Until(repaired); {
			case left > time.Second:
				return kerr.KafkaStorageError
			case left > 0:
				return kerr.NotLeaderForPartition
			}
			return nil
		}
		send := func(value string, wait bool) error {
			blocked := func() bool { return wait }
			return q.SendBlocking(t.Context(), "q", blocked, &kgo.Record{Value: []byte(value)}).FirstErr()
		}
		if err := send("impatient", false); !errors.Is(err, kerr.KafkaStorageError) {
			t.Errorf("without waiting: %v", err)
		}
		if err := send("patient", true); err != nil || fmt.Sprint(c.batches) != "[[impatient] [patient]]" {
			t.Errorf("stored %v: %v", c.batches, err)
		}
	})
}

func TestSettleSharesRequests(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, release func()) {
		errs := make([]error, 20)
		var acking sync.WaitGroup
		for i := 10; i < len(errs); i++ {
			acking.Go(func() {
				receipt := Receipt{Topic: "q", Group: "q", Member: queueing.DetachedPrefix + "m", Offset: int64(i)}
				errs[i] = q.Acknowledge(t.Context(), receipt)[receipt]
			})
			synctest.Wait()
		}
		release()
		acking.Wait()
		for i, err := range errs {
			if (err != nil) != (i == 13) || i == 13 && !errors.Is(err, ErrNotHeld) {
				t.Errorf("message %d: %v", i, err)
			}
		}
		if len(c.acked) > 8 || c.acked[0] != "10" || c.acked[1] != "11 12 13 14 15 16 17 18 19" {
			t.Errorf("requests: %q", c.acked)
		}
	})
}

// A new queue with the name of a deleted one can have a message with the same offset and count.
func TestReceiptOfDeletedQueue(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, release func()) {
		release()
		receipt := Receipt{
			Topic: "q", Group: "q", Member: queueing.DetachedPrefix + "m", Offset: 1, Delivery: 1, TopicID: 7,
		}
		if err := q.Acknowledge(t.Context(), receipt)[receipt]; !errors.Is(err, ErrNotHeld) || len(c.acked) > 0 {
			t.Errorf("%v after requests for %q", err, c.acked)
		}
	})
}

// A leader that does not answer holds up only the calls that need it.
func TestSettlePassesAStuckLeader(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, _ func()) {
		held := make(chan struct{})
		c.hold = func(_ context.Context, i int) error {
			c.mu.Lock()
			offsets := c.acked[i]
			c.mu.Unlock()
			if offsets != "2" {
				<-held
			}
			return nil
		}
		ack := func(ctx context.Context, n int) error {
			receipt := Receipt{
				Topic: "q", Group: "q", Member: queueing.DetachedPrefix + "m", Partition: int32(n),
				Offset: int64(n),
			}
			return q.Acknowledge(ctx, receipt)[receipt]
		}
		var stuck sync.WaitGroup
		for n := range 2 { // the first is alone, and the second shares its request with the one below
			stuck.Go(func() { _ = ack(t.Context(), n) })
			synctest.Wait()
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := ack(ctx, 2); err != nil {
			t.Error(err)
		}
		close(held)
		stuck.Wait()
	})
}

// The first answer is lost, and the retry is refused, because the queue's configuration has changed
// meanwhile. The message may be stored, so the next one must not look like its duplicate.
func TestSendAfterALateRefusal(t *testing.T) {
	testRounds(t, func(t *testing.T, c *fakeCluster, q *Queues, _ func()) {
		c.hold = func(_ context.Context, i int) error {
			if i > 0 {
				return nil
			}
			c.refuse = func([]string) *kerr.Error { return kerr.MessageTooLarge }
			return errors.New("the connection is lost")
		}
		send := func(value string) error {
			return q.Send(t.Context(), "q", &kgo.Record{Key: []byte("k"), Value: []byte(value)}).FirstErr()
		}
		if err := send("a"); err == nil || !Temporary(err) {
			t.Errorf("a: %v", err)
		}
		c.refuse = nil
		if err := send("b"); err != nil || c.stored() != "a, b" {
			t.Errorf("b: %v, batches: %s", err, c.stored())
		}
	})
}
