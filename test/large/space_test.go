//go:build large

package large

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/testenv"
	queues "balsa/protocol/queue"
	"balsa/test/harness"
)

var (
	passBytes   = flag.Int("pass-bytes", 10e9, "bytes that pass behind the far jobs in TestSpaceBehindFarJobs")
	largeStates = flag.Bool("large-state", false, "run TestNewReplicaGetsALargeState, which needs 4 GB of memory")
)

const segmentBytes = 64 << 20

// TestSpaceBehindFarJobs passes jobs of 1 KiB through a queue that has 1,000 far jobs scattered among them,
// and kills nodes meanwhile. Then a node loses its disk. All disks must hold the far jobs, and at most three
// segments.
func TestSpaceBehindFarJobs(t *testing.T) {
	const farJobs, steps, kills = 1000, 50, 5
	b := newBacklog(t, "share.record.lock.duration.ms=4000") // a kill strands locks
	b.value = make([]byte, 1<<10)
	perStep := *passBytes / len(b.value) / steps
	farEvery := perStep / (farJobs / steps)
	worker, producer := b.member(5000), b.producer()
	var peak int64
	began := time.Now()
	for step := range steps {
		b.writeWith(producer, perStep+farJobs/steps, func(i int, r *kgo.Record) {
			if i%farEvery == 0 && i/farEvery < farJobs/steps {
				r.Key, r.Headers = []byte("far"), []kgo.RecordHeader{b.farDelay()}
			}
		})
		b.drain(worker, int64((step+1)*farJobs/steps))
		if peak = max(peak, b.largestDisk()); step%(steps/kills) == steps/kills/2 {
			b.Must(b.Cluster.Restart(b.Within(timeout), b.Cluster.Nodes[step%len(b.Cluster.Nodes)], 0))
		}
	}
	b.Logf("%d MB passed in %v; a disk had %d MB at most", *passBytes/1e6, time.Since(began).Round(time.Second), peak/1e6)
	b.awaitFreed(farJobs * int64(len(b.value)))
	b.replaceDisk()
	b.awaitFreed(farJobs * int64(len(b.value)))
	far := 0
	b.Must(b.Read(b.Within(timeout), topic, func(r *kgo.Record) {
		if string(r.Key) == "far" {
			far++
		}
	}))
	if lag := b.lag(); far != farJobs || lag != farJobs {
		t.Errorf("the new replica has %d far jobs, and %d messages are not done; want %d", far, lag, farJobs)
	}
}

// TestNewReplicaGetsALargeState has so many delays in two groups that their state needs several frames.
func TestNewReplicaGetsALargeState(t *testing.T) {
	if !*largeStates {
		testenv.Skip(t, "it needs -large-state")
	}
	const second = "second"
	b := newBacklog(t)
	b.write(1e6, func(int, *kgo.Record) {}) // these are deleted, so a new replica gets the leader's state
	b.drain(b.member(5000), 0)
	b.Must(b.queues.Subscribe(b.Within(timeout), second, topic))
	all := *waiting * *times
	b.write(all, func(_ int, r *kgo.Record) { r.Headers = []kgo.RecordHeader{b.farDelay()} })
	for _, g := range []string{group, second} {
		b.Must(b.queues.Send(b.Within(timeout), topic, &kgo.Record{Value: b.value}).FirstErr())
		got, err := b.queues.Receive(b.Within(timeout), topic, queues.ReceiveOptions{Group: g, Max: 1, Wait: timeout})
		if err != nil || len(got) != 1 {
			t.Fatalf("group %s got %d messages, %v", g, len(got), err)
		}
	}
	b.replaceDisk()
	if lag := b.lag(); lag != int64(all)+2 {
		t.Errorf("%d messages are not done, want %d", lag, all+2)
	}
}

// lag returns the number of messages that the group is not done with.
func (b *backlog) lag() (lag int64) {
	b.Helper()
	b.Eventually("describe the group", timeout, func(ctx context.Context) error {
		described, err := b.Admin.DescribeShareGroupOffsets(ctx, group)
		if err != nil {
			return err
		}
		o, ok := described[group].Offsets.Lookup(topic, 0)
		if !ok || o.Err != nil || o.Lag < 0 {
			return fmt.Errorf("the answer is %+v", o)
		}
		lag = o.Lag
		return nil
	})
	return lag
}

// drain accepts messages until only some are left.
func (b *backlog) drain(worker *kgo.Client, left int64) {
	b.Helper()
	for end := time.Now().Add(timeout); time.Now().Before(end); {
		ctx, cancel := context.WithTimeout(b.Context(), 100*time.Millisecond)
		n := worker.PollRecords(ctx, 5000).NumRecords()
		cancel()
		if worker.MarkAcks(kgo.AckAccept); n == 0 && b.lag() <= left {
			return
		}
	}
	b.Fatalf("%d messages are not done, want %d", b.lag(), left)
}

func (b *backlog) largestDisk() int64 {
	return slices.Max(slices.Collect(maps.Values(b.diskUse(topic))))
}

// awaitFreed waits until no disk has more than the live bytes and a part of a segment. The promise is
// three segments.
func (b *backlog) awaitFreed(live int64) {
	b.Helper()
	began := time.Now()
	b.Eventually("free the finished messages", timeout, func(context.Context) error {
		if use := b.largestDisk(); use > live+segmentBytes/4 {
			return fmt.Errorf("bytes on disk by node: %v", b.diskUse(topic))
		}
		return nil
	})
	b.Logf("after %v the disks have %v bytes, for %d of messages", time.Since(began).Round(time.Second), b.diskUse(topic), live)
}

// replaceDisk gives a follower an empty disk, and makes it the leader when it has caught up.
func (b *backlog) replaceDisk() {
	b.Helper()
	leader := b.leader()
	n := b.Cluster.Nodes[slices.IndexFunc(b.Cluster.Nodes, func(n *harness.Node) bool { return n != leader })]
	b.Must(n.Kill())
	b.Must(os.RemoveAll(n.DataDir))
	seeds := slices.Delete(strings.Split(b.Cluster.Seeds(), ","), int(n.ID)-1, int(n.ID))
	n.Argv = append(n.Argv, "--join", strings.Join(seeds, ","))
	began := time.Now()
	b.Must(n.Process.Start())
	replicas := []int32{n.ID}
	for _, other := range b.Cluster.Nodes {
		if other != n {
			replicas = append(replicas, other.ID)
		}
	}
	b.Eventually("let the new replica lead", 2*timeout, func(ctx context.Context) error {
		if b.leader() == n {
			return nil
		}
		_, _ = b.Admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: replicas}})
		_, err := b.Admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}})
		return errors.Join(errors.New("it does not lead yet"), err)
	})
	b.Logf("a new replica leads after %v", time.Since(began).Round(100*time.Millisecond))
}
