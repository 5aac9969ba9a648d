package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/queue"
)

// flushTimeout limits the time for an acknowledgement.
const flushTimeout = 20 * time.Second

// shareConsumer is a member of a share group.
type shareConsumer struct {
	config
	journal   *queue.Journal
	client    *kgo.Client
	exchanges *exchanges
	records   []*kgo.Record // of the last receive

	mu      sync.Mutex
	results map[int32]error // guarded by mu; by partition: the results of the current acknowledgements
}

func newShareConsumer(c config, journal *queue.Journal) (*shareConsumer, error) {
	s := &shareConsumer{config: c, journal: journal, exchanges: &exchanges{journal: journal}, results: map[int32]error{}}
	opts := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(c.brokers, ",")...),
		kgo.ShareGroup(c.group),
		kgo.ConsumeTopics(c.topic),
		kgo.ShareMaxRecords(int32(c.batch)),
		kgo.ShareAckCallback(s.acknowledged),
		kgo.WithHooks(s.exchanges),
		kgo.FetchMaxWait(500 * time.Millisecond), // limits the uncertainty of when a lock began
		kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.DialTimeout(time.Second),
		kgo.AlwaysRetryEOF(), // a node may be killed right after the connect
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, func() string { return time.Now().Format(time.TimeOnly) + " " })),
	}
	if c.strict {
		opts = append(opts, kgo.ShareMaxRecordsStrict())
	}
	var err error
	if s.client, err = kgo.NewClient(opts...); err != nil {
		return nil, fmt.Errorf("start client: %w", err)
	}
	return s, nil
}

// receive polls once.
func (s *shareConsumer) receive(ctx context.Context) ([]queue.Entry, error) {
	poll, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	fetches := s.client.PollRecords(poll, s.batch)
	for _, e := range fetches.Errors() {
		if !errors.Is(e.Err, context.Canceled) && !errors.Is(e.Err, context.DeadlineExceeded) {
			complain("poll: %s/%d: %v", e.Topic, e.Partition, e.Err)
		}
	}
	s.records = fetches.Records()
	entries := make([]queue.Entry, len(s.records))
	for i, r := range s.records {
		arrived := r.AcquisitionDeadline().Add(-s.lock)
		if arrived.After(time.Now()) {
			return nil, fmt.Errorf("a lock lasts until %v, longer than %v from now", r.AcquisitionDeadline(), s.lock)
		}
		e := queue.Entry{Event: queue.Got, At: arrived.UnixNano(), Place: queue.Place{Partition: r.Partition, Offset: r.Offset}, Count: r.DeliveryCount()}
		if sent := s.exchanges.sent(arrived); !sent.IsZero() {
			e.Sent, e.Until = sent.UnixNano(), sent.Add(s.lock-clockError).UnixNano()
		}
		if m, err := queue.ParseValue(r.Value); err == nil {
			e.Message = &m
		}
		entries[i] = e
	}
	return entries, nil
}

// acknowledge sends acknowledgements. It fails if no answer comes.
func (s *shareConsumer) acknowledge(intents []intent) ([]queue.Place, error) {
	s.mu.Lock()
	clear(s.results)
	s.mu.Unlock()
	statuses := map[queue.Event]kgo.AckStatus{
		queue.Accept: kgo.AckAccept, queue.Release: kgo.AckRelease, queue.Reject: kgo.AckReject, queue.Renewed: kgo.AckRenew,
	}
	for _, in := range intents {
		s.records[in.index].Ack(statuses[in.event])
	}
	// Not the worker's context: an acknowledgement that was sent needs its result, also when the
	// worker has to stop.
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	if err := s.client.FlushAcks(ctx); err != nil {
		return nil, fmt.Errorf("acknowledge %d messages: %w", len(intents), err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var confirmed []queue.Place
	for _, in := range intents {
		if err, answered := s.results[in.Partition]; answered && err == nil {
			confirmed = append(confirmed, in.Place)
		}
	}
	return confirmed, nil
}

// acknowledged is called by the client for each answer. It keeps the first error of each partition.
func (s *shareConsumer) acknowledged(_ *kgo.Client, results kgo.ShareAckResults) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range results {
		if before := s.results[r.Partition]; before == nil {
			s.results[r.Partition] = r.Err
		}
	}
}

// leave releases all messages that the client has buffered.
func (s *shareConsumer) leave() error {
	if err := s.journal.Write(queue.Entry{Event: queue.Lost, At: time.Now().UnixNano()}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	err := s.client.LeaveGroupContext(ctx)
	s.client.Close()
	if err != nil {
		return fmt.Errorf("leave: %w", err)
	}
	return nil
}
