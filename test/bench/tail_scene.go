package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/bench/measure"
)

// scene has the topic of the quiet partition, and the topic to which the event happens.
type scene struct {
	*trial
	quiet, other string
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
		Megabytes float64 `json:"mb_per_second"`
	}
	err = json.Unmarshal(out, &result)
	return result.Megabytes, err
}

// create creates the other topic, and waits until it is healthy.
func (s *scene) create(ctx context.Context, partitions int) error {
	if err := s.createTopic(ctx, s.other, int32(partitions)); err != nil {
		return err
	}
	return s.awaitHealth(ctx, partitions)
}

func (s *scene) createFilled(ctx context.Context) error {
	if err := s.create(ctx, otherPartitions); err != nil {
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

// fillOneByOne writes a fifth of eventBytes to one partition of the other topic, with one small
// record in each batch.
func (s *scene) fillOneByOne(ctx context.Context) error {
	const size, leastBatch, inFlight = 300, 512, 256
	cl, err := s.client(
		kgo.DefaultProduceTopic(s.other), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(leastBatch),
		kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(inFlight),
		kgo.RequiredAcks(kgo.LeaderAck()),
	)
	if err != nil {
		return err
	}
	defer cl.Close()
	value, first := measure.Payload()[:size], kgo.AbortingFirstErrPromise(cl)
	for range s.eventBytes / 5 / size {
		cl.Produce(ctx, kgo.SliceRecord(value), first.Promise())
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
		for _, n := range measure.Rotated(s.cluster.Nodes, p)[:replicas] {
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
