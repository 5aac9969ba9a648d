package main

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"balsa/test/bench/measure"
	"balsa/test/harness"
)

// event is something ordinary that happens on a cluster, and may stall a quiet partition.
type event struct {
	name string
	// prepare returns a function that causes the event and waits until it is over.
	prepare func(*scene, context.Context) (func() error, error)
}

var events = []event{
	{"nothing", (*scene).nothing},
	{"rolls", (*scene).rolls},
	{"deletion", (*scene).deletion},
	{"retention", (*scene).retention},
	{"compaction", (*scene).compaction},
	{"reassignment", (*scene).reassignment},
	{"replay", (*scene).coldReplay},
	{"producer", (*scene).fastProducer},
	{"creation", (*scene).creation},
	{"return", (*scene).nodeReturns},
	{"small-batches", (*scene).smallBatches},
}

// restartingEvents restart a node.
var restartingEvents = []string{"return", "small-batches"}

func eventNames() (names []string) {
	for _, e := range events {
		names = append(names, e.name)
	}
	return names
}

const (
	otherPartitions = 12
	newPartitions   = 200
	leastSegment    = 1 << 20 // Kafka's lower bound of segment.bytes
	eventPoll       = 200 * time.Millisecond
)

func (s *scene) nothing(ctx context.Context) (func() error, error) {
	return func() error { return measure.Sleep(ctx, s.window) }, nil
}

// rolls gives the quiet partition the smallest segments.
func (s *scene) rolls(ctx context.Context) (func() error, error) {
	wait, _ := s.nothing(ctx)
	return wait, s.configure(ctx, s.quiet, "segment.bytes", strconv.Itoa(leastSegment))
}

func (s *scene) creation(ctx context.Context) (func() error, error) {
	return func() error { return s.create(ctx, newPartitions) }, nil
}

func (s *scene) deletion(ctx context.Context) (func() error, error) {
	return s.freeing(ctx, 0.95, func() error { return s.deleteTopic(ctx, s.other) }), s.createFilled(ctx)
}

// retention moves the log start to the end. The active segments may stay.
func (s *scene) retention(ctx context.Context) (func() error, error) {
	return s.freeing(ctx, 0.8, func() error {
		ends, err := s.adm.ListEndOffsets(ctx, s.other)
		if err != nil {
			return err
		}
		deleted, err := s.adm.DeleteRecords(ctx, ends.Offsets())
		return cmp.Or(err, deleted.Error())
	}), s.createFilled(ctx)
}

// compaction compacts a topic in which each key has two records.
func (s *scene) compaction(ctx context.Context) (func() error, error) {
	compact := func() error { return s.configure(ctx, s.other, "cleanup.policy", "compact") }
	return s.freeing(ctx, 0.4, compact), s.createFilled(ctx)
}

func (s *scene) nodeReturns(ctx context.Context) (func() error, error) { return s.catchUp(ctx, s.fill) }

func (s *scene) smallBatches(ctx context.Context) (func() error, error) {
	return s.catchUp(ctx, s.fillOneByOne)
}

// catchUp starts a follower of the quiet partition that was down during fill.
func (s *scene) catchUp(ctx context.Context, fill func(context.Context) error) (func() error, error) {
	topics, err := s.adm.ListTopics(ctx, s.quiet)
	if err = cmp.Or(err, s.create(ctx, otherPartitions)); err != nil {
		return nil, err
	}
	i := int(topics[s.quiet].Partitions[0].Leader) % len(s.cluster.Nodes) // the node after the leader
	node := s.cluster.Nodes[i]
	if err := node.Stop(readyTimeout); err != nil && node.Running() { // a JVM exits with 143
		return nil, err
	}
	return func() error {
		if err := node.Start(); err != nil {
			return err
		}
		s.pids[i] = node.PID()
		return s.awaitHealth(ctx, otherPartitions)
	}, fill(ctx)
}

// reassignment gives each partition of the other topic one more replica.
func (s *scene) reassignment(ctx context.Context) (func() error, error) {
	if err := s.create(ctx, otherPartitions); err != nil {
		return nil, err
	}
	if err := s.reassign(ctx, s.replicas-1); err != nil {
		return nil, err
	}
	return func() error { return s.reassign(ctx, s.replicas) }, s.fill(ctx)
}

func (s *scene) coldReplay(ctx context.Context) (func() error, error) {
	return func() error {
		_, err := s.runClient(ctx, "consume", "--records", strconv.FormatInt(s.eventBytes/pacedSize, 10))
		return err
	}, cmp.Or(s.createFilled(ctx), harness.Evict(s.dir))
}

// fastProducer also records the producer's speed.
func (s *scene) fastProducer(ctx context.Context) (func() error, error) {
	return func() error {
		records := strconv.FormatInt(s.mostRecords(pacedSize), 10)
		megabytes, err := s.runClient(ctx, "produce", "--records", records, "--duration", s.produce.String())
		if err == nil {
			s.note(&s.results.tails, "producer, its MB/s", figure{value: megabytes})
		}
		return err
	}, s.create(ctx, otherPartitions)
}
