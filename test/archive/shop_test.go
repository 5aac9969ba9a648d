//go:build archive

package archive

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/timers"
	"balsa/test/internal/numbered"
	"balsa/test/load"
)

const (
	shopPartitions = 3
	// keys is the number of keys that the compacted topic overwrites.
	keys = 50
)

// place is a record's place in its topic.
type place struct {
	partition int32
	offset    int64
}

// progress has the offsets that a group has committed, and when the commit was confirmed.
type progress struct {
	at      time.Time
	offsets map[int32]int64
}

// shop is a cluster's clients of all kinds, and their notes:
//
//	events (tiered)     idempotent producers, and the consumer group readers
//	orders              idempotent producers; the group copiers copies it in transactions
//	left, right         the two copies; left is tiered
//	jobs (a queue)      idempotent producers, and workers
//	prices (compacted)  the record at offset n has the key n modulo keys
type shop struct {
	loads   map[string]*numbered.Load
	prices  *load.Load
	stop    context.CancelFunc
	clients sync.WaitGroup

	mu       sync.Mutex // guards the fields below until close
	commits  map[string][]progress
	received map[place]time.Time // when a worker first had a job
	accepted map[place]time.Time // when the cluster confirmed that it is done
	priced   []time.Time         // the acknowledgements of prices
}

func (s *suite) openShop() *shop {
	s.Helper()
	s.createTiered("events", shopPartitions)
	s.createTiered("left", shopPartitions)
	s.CreateTopic("orders", shopPartitions, 3)
	s.CreateTopic("right", shopPartitions, 3)
	s.CreateTopic("prices", 1, 3, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0.01")
	s.balsa("queue", "create", "jobs", "--partitions", fmt.Sprint(shopPartitions), "--visibility", "5s")
	s.createUsers("alice", "bob")
	s.balsa("acl", "add", "--user", "alice", "--allow", "read", "--topic", "events")
	s.balsa("acl", "add", "--user", "bob", "--allow", "describe", "--topic", "events")
	h := &shop{
		loads: map[string]*numbered.Load{}, commits: map[string][]progress{},
		received: map[place]time.Time{}, accepted: map[place]time.Time{},
	}
	for _, topic := range []string{"events", "orders", "jobs"} {
		h.loads[topic] = s.startLoad(topic, shopPartitions, 200)
	}
	ctx, cancel := context.WithCancel(s.Context())
	h.stop = cancel
	var err error
	h.prices, err = load.Start(ctx, load.Config{Brokers: s.Brokers, Producers: 1, Rate: 100, Writer: h.writePrices})
	s.Must(err)
	s.Cleanup(h.close)
	h.clients.Go(func() { h.read(ctx, s) })
	h.clients.Go(func() { h.copy(ctx, s) })
	for range 2 {
		h.clients.Go(func() { h.work(ctx, s) })
	}
	return h
}

// close ends the clients. It waits for no answer, because the cluster may be gone.
func (h *shop) close() {
	h.stop()
	over, cancel := context.WithCancel(context.Background())
	cancel()
	for _, l := range h.loads {
		_ = l.Stop(over)
	}
	_ = h.prices.Stop(over)
	h.clients.Wait()
}

// busy returns an error until each client has done some work since a time.
func (h *shop) busy(since time.Time) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, group := range []string{"readers", "copiers"} {
		if c := h.commits[group]; len(c) == 0 || c[len(c)-1].at.Before(since) {
			return fmt.Errorf("the group %s has not committed", group)
		}
	}
	for _, at := range h.accepted {
		if at.After(since) {
			return nil
		}
	}
	return fmt.Errorf("the workers have finished no job")
}

func (h *shop) writePrices(p *load.Producer) func() {
	n := 0
	return func() {
		r := &kgo.Record{Topic: "prices", Key: []byte(priceKey(int64(n))), Value: []byte(strconv.Itoa(n))}
		p.Produce(n, r, func(*kgo.Record) {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.priced = append(h.priced, time.Now())
		})
		n++
	}
}

// priceKey returns the key of a record of prices. The first key is never overwritten.
func priceKey(offset int64) string {
	if offset == 0 {
		return "first"
	}
	return fmt.Sprint(offset % keys)
}

// member returns the options of a member of a group. The client ends with ctx.
func (s *suite) member(ctx context.Context, topic string, more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.WithContext(ctx), kgo.SeedBrokers(s.Brokers...), kgo.ConsumeTopics(topic), kgo.AlwaysRetryEOF(),
		kgo.MetadataMinAge(50 * time.Millisecond), kgo.FetchMaxWait(500 * time.Millisecond),
	}, more...)
}

// briefSession lets a restored group give up its old members soon.
func briefSession() kgo.Opt { return kgo.SessionTimeout(6 * time.Second) }

func (h *shop) committed(group string, records []*kgo.Record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := progress{time.Now(), map[int32]int64{}}
	if before := h.commits[group]; len(before) > 0 {
		maps.Copy(p.offsets, before[len(before)-1].offsets)
	}
	for _, r := range records {
		p.offsets[r.Partition] = r.Offset + 1
	}
	h.commits[group] = append(h.commits[group], p)
}

func (h *shop) read(ctx context.Context, s *suite) {
	cl, err := kgo.NewClient(s.member(ctx, "events", kgo.ConsumerGroup("readers"), briefSession(), kgo.DisableAutoCommit())...)
	if err != nil {
		s.Error(err)
		return
	}
	defer cl.Close()
	for timers.Sleep(ctx, 100*time.Millisecond) {
		if records := cl.PollFetches(ctx).Records(); len(records) > 0 && cl.CommitRecords(ctx, records...) == nil {
			h.committed("readers", records)
		}
	}
}

// copy copies each order to left and right, and commits its offset in the same transaction. It
// aborts every fourth. A transaction is open most of the time.
func (h *shop) copy(ctx context.Context, s *suite) {
	for ctx.Err() == nil {
		session, err := kgo.NewGroupTransactSession(s.member(ctx, "orders", kgo.ConsumerGroup("copiers"), briefSession(),
			kgo.TransactionalID("copier"), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		if err != nil {
			s.Error(err)
			return
		}
		// Only Close ends the wait for records that were sent to a dead cluster.
		closing := context.AfterFunc(ctx, session.Close)
		for n := 1; err == nil && ctx.Err() == nil; n++ {
			err = h.transact(ctx, session, n%4 != 0)
		}
		if closing() {
			session.Close()
		}
	}
}

func (h *shop) transact(ctx context.Context, session *kgo.GroupTransactSession, commit bool) error {
	records := session.PollFetches(ctx).Records()
	if err := session.Begin(); err != nil {
		return err
	}
	for _, topic := range []string{"left", "right"} {
		var copies []*kgo.Record
		for _, r := range records {
			copies = append(copies, &kgo.Record{Topic: topic, Partition: r.Partition, Value: r.Value})
		}
		if err := session.ProduceSync(ctx, copies...).FirstErr(); err != nil {
			return err
		}
		timers.Sleep(ctx, 20*time.Millisecond)
	}
	committed, err := session.End(ctx, kgo.TransactionEndTry(commit))
	if committed && err == nil {
		h.committed("copiers", records)
	}
	return err
}

// work accepts jobs, a little more slowly than they come.
func (h *shop) work(ctx context.Context, s *suite) {
	var mu sync.Mutex // guards confirmed
	confirmed := map[int32]bool{}
	cl, err := kgo.NewClient(s.member(ctx, "jobs", kgo.ShareGroup("jobs"), kgo.ShareMaxRecords(8), kgo.ShareMaxRecordsStrict(),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			mu.Lock()
			defer mu.Unlock()
			for _, r := range results {
				before, seen := confirmed[r.Partition]
				confirmed[r.Partition] = r.Err == nil && (before || !seen)
			}
		}))...)
	if err != nil {
		s.Error(err)
		return
	}
	defer cl.Close()
	for ctx.Err() == nil {
		records := cl.PollFetches(ctx).Records()
		h.note(h.received, records, func(int32) bool { return true })
		timers.Sleep(ctx, time.Duration(len(records))*12*time.Millisecond)
		mu.Lock()
		clear(confirmed)
		mu.Unlock()
		if cl.MarkAcks(kgo.AckAccept); cl.FlushAcks(ctx) == nil {
			mu.Lock()
			h.note(h.accepted, records, func(p int32) bool { return confirmed[p] })
			mu.Unlock()
		}
	}
}

// note adds the records of some partitions to notes, unless they are there.
func (h *shop) note(notes map[place]time.Time, records []*kgo.Record, of func(partition int32) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range records {
		if at := (place{r.Partition, r.Offset}); of(r.Partition) && notes[at].IsZero() {
			notes[at] = time.Now()
		}
	}
}

// committedBefore returns the offsets that a group had committed at a time.
func (h *shop) committedBefore(group string, point time.Time) (offsets map[int32]int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.commits[group] {
		if p.at.Before(point) {
			offsets = p.offsets
		}
	}
	return offsets
}
