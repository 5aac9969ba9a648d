//go:build large

package large

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/testenv"
)

// nearNothing is the disk use that is allowed for a replica of an empty queue: it keeps a segment
// with the state of its share groups.
const nearNothing = 64 << 10

// TestEmptiedQueue waits until a queue whose messages are done uses almost no disk space on any node. That
// must stay so after a kill and after a stop of all nodes.
func TestEmptiedQueue(t *testing.T) {
	if *seeds != "" {
		testenv.Skip(t, "it starts its own nodes")
	}
	const messages, written = 200_000, 200_000 * 100
	s := newSuite(t)
	s.createQueue(*partitions, "segment.bytes=1048576")
	s.configureGroup()
	s.fill(messages)
	worker := s.member(500)
	s.take(worker, messages)
	worker.Close()
	s.drained()
	near := int64(*partitions) * nearNothing
	var use map[int32]int64
	empty := func(context.Context) error {
		use = s.diskUse(topic)
		if most := slices.Max(slices.Collect(maps.Values(use))); most > near {
			return fmt.Errorf("bytes on disk by node: %v, want %d at most", use, near)
		}
		return nil
	}
	s.Eventually("give disk space back", timeout, empty)
	s.Logf("of %d MiB the nodes have %v bytes on disk", written>>20, use)
	for _, kill := range []bool{true, false} {
		for _, n := range s.Cluster.Nodes {
			if kill {
				s.Must(n.Kill())
			} else {
				s.Must(n.Stop(timeout))
			}
		}
		s.Must(s.Cluster.Start(s.Within(timeout)))
		s.drained()
		s.nothingLeft()
		s.Eventually("have no more on disk than before the restart", timeout, empty)
	}
	s.Logf("after restarts: %v bytes", use)
}

// nothingLeft joins the group again and must receive nothing.
func (s *suite) nothingLeft() {
	s.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.Brokers...), kgo.ShareGroup(group), kgo.ConsumeTopics(topic))
	s.Must(err)
	defer cl.Close()
	fetches := cl.PollFetches(s.Within(2 * time.Second))
	for _, r := range fetches.Records() {
		s.Errorf("after a restart, partition %d offset %d is delivered again, delivery %d", r.Partition, r.Offset, r.DeliveryCount())
	}
}
