// Package scheduler sends the messages of schedules to the partitions that this node leads.
//
// It stores nothing. The partition knows the last tick of each schedule, and refuses that
// tick and earlier ones. So the scheduler may try a tick any number of times, on any node, even
// with a wrong clock. See docs/internals/adr/0025-schedules.md.
package scheduler

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/rules/schedule"
	"balsa/raft"
	"balsa/server/metadata"
)

// Config connects a Scheduler to the broker. All fields are required.
type Config struct {
	Node raft.NodeID
	// Watch returns the current metadata, and a channel that is closed when it changes.
	Watch    func() (*metadata.Image, <-chan struct{})
	Resolver *metadata.Resolver
	// Replica returns the local replica of a partition, or nil if it is not open.
	Replica func(metadata.TopicPartition) Replica
	// Blocked returns the reason why a schedule may not send, or "" if it may.
	Blocked func(image *metadata.Image, queue, name string) string
	// ZoneSources are those of schedule.ZoneSources.
	ZoneSources []string
	Now         func() time.Time
	// ClockAgreed allows ticks. A tick from the future would block its schedule. It may be nil.
	ClockAgreed timers.Agreement
	Logger      *slog.Logger
}

// Scheduler sends the ticks of a node. Its fields belong to Run, except for busy, zones and counters.
type Scheduler struct {
	config Config
	image  *metadata.Image
	queues map[string]*queue // those with schedules, by name
	// local has the schedules that are not paused, of the partitions with a replica on this node.
	local map[metadata.TopicPartition][]*entry
	busy  sync.Map // its keys are the partitions for which send is running
	zones sync.Map // its keys are the time zones that checkZone has seen

	counters counters
}

// queue has the schedules among the configs of a group.
type queue struct {
	byConfig map[string]*entry
	sorted   []*entry // by name, which is the order of their messages in the same minute
}

// entry is one version of a schedule. It keeps no calendar, because a time zone takes kilobytes.
type entry struct {
	queue, name string
	value       string // of its config
	paused      bool
	partition   int32
	producer    int64
	next        atomic.Int64 // the first tick that was not sent, in seconds since 1970; 0: unknown

	// Only send uses the fields below. It runs once at a time for each partition.
	last   time.Time // the replica's last tick when next was computed
	warned string    // the problem that was logged last
}

const (
	// retryBackoff is the time between two checks of a tick that is due. A follower checks too,
	// until it has applied the tick, because it may be the next leader.
	retryBackoff = 500 * time.Millisecond
	// longestSleep bounds the time until the scheduler notices that the clock was set.
	longestSleep = 10 * time.Second
)

// New returns a Scheduler. Start Run as well.
func New(c Config) *Scheduler {
	return &Scheduler{config: c, image: metadata.NewImage(), queues: map[string]*queue{}}
}

// Run sends ticks until ctx ends. Call it when the node's metadata is current: an old image may have
// schedules that were deleted. Without local schedules, it wakes only when the metadata changes.
func (s *Scheduler) Run(ctx context.Context) {
	var sends sync.WaitGroup
	defer sends.Wait()
	for {
		image, changed := s.config.Watch()
		s.follow(image)
		var wake <-chan time.Time
		if len(s.local) > 0 {
			wake = time.After(s.startSends(ctx, &sends))
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-wake:
		}
	}
}

// startSends starts a send for each partition with schedules that are due, so that a partition without
// a majority holds up no other. It returns the time until the next check.
func (s *Scheduler) startSends(ctx context.Context, sends *sync.WaitGroup) time.Duration {
	now, sleep := s.config.Now(), longestSleep
	for at, entries := range s.local {
		var due []*entry
		for _, e := range entries {
			if wait := time.Unix(e.next.Load(), 0).Sub(now); wait > 0 {
				sleep = min(sleep, wait)
			} else {
				due = append(due, e)
			}
		}
		if len(due) == 0 {
			continue
		}
		sleep = min(sleep, retryBackoff)
		if _, running := s.busy.LoadOrStore(at, nil); !running {
			sends.Go(func() {
				defer s.busy.Delete(at)
				s.send(ctx, at, due)
			})
		}
	}
	return sleep
}

// follow brings queues and local up to date with an image.
func (s *Scheduler) follow(image *metadata.Image) {
	if image == s.image {
		return
	}
	names, _ := metadata.ChangedNames(s.image, image)
	for _, name := range names {
		if q := readQueue(name, image.GroupConfigs(name), s.queues[name]); q != nil {
			s.queues[name] = q
		} else {
			delete(s.queues, name)
		}
	}
	s.image, s.local = image, map[metadata.TopicPartition][]*entry{}
	for name, q := range s.queues {
		if !s.config.Resolver.IsQueue(image, name) {
			continue
		}
		topic := image.Topic(name).ID
		for _, e := range q.sorted {
			if p, _ := image.Partition(topic, e.partition); !e.paused && slices.Contains(p.Replicas, s.config.Node) {
				at := metadata.TopicPartition{Topic: topic, Partition: e.partition}
				s.local[at] = append(s.local[at], e)
			}
		}
	}
	s.counters.local.Store(new(s.local))
}

// readQueue returns the schedules among the configs of a group, or nil if there are none. A schedule
// that has not changed keeps its entry from before, which may be nil.
func readQueue(name string, configs map[string]string, before *queue) *queue {
	q := &queue{byConfig: map[string]*entry{}}
	for _, config := range slices.Sorted(maps.Keys(configs)) {
		scheduleName, ok := strings.CutPrefix(config, schedule.ConfigPrefix)
		if !ok {
			continue
		}
		var e *entry
		if before != nil {
			e = before.byConfig[config]
		}
		if e == nil || e.value != configs[config] {
			stored, _ := schedule.Read(configs[config]) // send reports an error
			e = &entry{
				queue: name, name: scheduleName, value: configs[config],
				paused: stored.Paused, partition: stored.Partition, producer: schedule.Producer(scheduleName, stored.Created),
			}
		}
		q.byConfig[config], q.sorted = e, append(q.sorted, e)
	}
	if len(q.sorted) == 0 {
		return nil
	}
	return q
}
