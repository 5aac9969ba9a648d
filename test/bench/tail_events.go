package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"balsa/test/bench/measure"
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
	{"return", (*scene).nodeReturns},
	{"reassignment", (*scene).reassignment},
	{"replay", (*scene).coldReplay},
	{"producer", (*scene).fastProducer},
	{"creation", (*scene).creation},
}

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

// scene has the topic of the quiet partition, and the topic to which the event happens.
type scene struct {
	*trial
	quiet, other string
}

func (s *scene) nothing(ctx context.Context) (func() error, error) {
	return func() error { return measure.Sleep(ctx, s.window) }, nil
}

// rolls gives the quiet partition the smallest segments.
func (s *scene) rolls(ctx context.Context) (func() error, error) {
	wait, _ := s.nothing(ctx)
	return wait, s.configure(ctx, s.quiet, "segment.bytes", strconv.Itoa(leastSegment))
}

func (s *scene) creation(ctx context.Context) (func() error, error) {
	return func() error {
		if err := s.createTopic(ctx, s.other, newPartitions); err != nil {
			return err
		}
		return s.awaitHealth(ctx, newPartitions)
	}, nil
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

// nodeReturns starts a follower of the quiet partition that has missed all of the other topic.
func (s *scene) nodeReturns(ctx context.Context) (func() error, error) {
	topics, err := s.adm.ListTopics(ctx, s.quiet)
	if err = cmp.Or(err, s.create(ctx)); err != nil {
		return nil, err
	}
	i := int(topics[s.quiet].Partitions[0].Leader) % len(s.cluster.Nodes) // the node after the leader
	node := s.cluster.Nodes[i]
	if err := node.Stop(readyTimeout); err != nil {
		return nil, err
	}
	return func() error {
		if err := node.Start(); err != nil {
			return err
		}
		s.pids[i] = node.PID()
		return s.awaitHealth(ctx, otherPartitions)
	}, s.fill(ctx)
}

// reassignment gives each partition of the other topic one more replica.
func (s *scene) reassignment(ctx context.Context) (func() error, error) {
	if err := s.create(ctx); err != nil {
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
	}, cmp.Or(s.createFilled(ctx), syncDisk(s.dir), evict(s.dir))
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
	}, s.create(ctx)
}

// runClient runs `balsa bench` on the other topic, and returns its MB/s. A busy client in this
// process would delay the producer of the quiet partition.
func (s *scene) runClient(ctx context.Context, args ...string) (float64, error) {
	common := []string{"--json", "--quiet", "--topic", s.other, "--brokers", strings.Join(s.brokers, ",")}
	client := exec.CommandContext(ctx, s.binary, slices.Concat([]string{"bench"}, args, common)...)
	client.Stderr = os.Stderr
	out, err := client.Output()
	if err != nil {
		return 0, fmt.Errorf("balsa bench %s: %w", args[0], err)
	}
	var result struct {
		Bytes, Seconds float64
	}
	err = json.Unmarshal(out, &result)
	return result.Bytes / 1e6 / result.Seconds, err
}

// create creates the other topic, and waits until it is healthy.
func (s *scene) create(ctx context.Context) error {
	if err := s.createTopic(ctx, s.other, otherPartitions); err != nil {
		return err
	}
	return s.awaitHealth(ctx, otherPartitions)
}

func (s *scene) createFilled(ctx context.Context) error {
	if err := s.create(ctx); err != nil {
		return err
	}
	return s.fill(ctx)
}

// fill writes eventBytes to the other topic, with two records for each key. Each partition gets two
// full segments, and a little more.
func (s *scene) fill(ctx context.Context) error {
	segment := max(s.eventBytes/otherPartitions*48/100, leastSegment)
	if err := s.configure(ctx, s.other, "segment.bytes", strconv.FormatInt(segment, 10)); err != nil {
		return err
	}
	cl, err := s.client(kgo.DefaultProduceTopic(s.other), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer cl.Close()
	value, first := measure.Payload()[:pacedSize], kgo.AbortingFirstErrPromise(cl)
	for i := range s.eventBytes / pacedSize {
		cl.Produce(ctx, kgo.KeySliceRecord(strconv.AppendInt(nil, i/2, 10), value), first.Promise())
	}
	return first.Err()
}

func (s *scene) configure(ctx context.Context, topic, name, value string) error {
	altered, err := s.adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	if err != nil {
		return err
	}
	return altered[0].Err
}

// reassign gives each partition of the other topic so many replicas, and waits until it has them.
func (s *scene) reassign(ctx context.Context, replicas int16) error {
	var request kadm.AlterPartitionAssignmentsReq
	var partitions kadm.TopicsSet
	for p := range otherPartitions {
		var nodes []int32
		for _, n := range rotated(s.cluster.Nodes, p)[:replicas] {
			nodes = append(nodes, n.ID)
		}
		request.Assign(s.other, int32(p), nodes)
		partitions.Add(s.other, int32(p))
	}
	altered, err := s.adm.AlterPartitionAssignments(ctx, request)
	if err = cmp.Or(err, altered.Error()); err != nil {
		return err
	}
	return poll(ctx, func() (bool, error) {
		moving, err := s.adm.ListPartitionReassignments(ctx, partitions)
		return len(moving[s.other]) == 0, err
	})
}

func (s *scene) awaitHealth(ctx context.Context, partitions int) error {
	h, err := s.newHealth([]string{s.other}, partitions)
	if err != nil {
		return err
	}
	defer h.close()
	return h.wait(ctx, s.ended)
}

// freeing returns a function that calls cause, and waits until a part of the other topic's space is
// free. It asks the file system, because a deleted file keeps its space while it is open.
func (s *scene) freeing(ctx context.Context, part float64, cause func() error) func() error {
	return func() error {
		before, err := freeBytes(s.dir)
		if err = cmp.Or(err, cause()); err != nil {
			return err
		}
		return poll(ctx, func() (bool, error) {
			free, err := freeBytes(s.dir)
			return float64(free-before) >= part*float64(s.eventBytes)*float64(s.replicas), err
		})
	}
}

// poll calls done until it returns true or an error.
func poll(ctx context.Context, done func() (bool, error)) error {
	for {
		if err := measure.Sleep(ctx, eventPoll); err != nil {
			return err
		}
		if ok, err := done(); ok || err != nil {
			return err
		}
	}
}

// evict drops the clean pages of all files below dir from the page cache.
func evict(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		f, err := os.Open(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		defer f.Close()
		return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	})
}
