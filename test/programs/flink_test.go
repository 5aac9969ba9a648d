//go:build programs

package programs

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/harness"
)

const (
	flinkTopic      = "numbers"
	flinkPartitions = 120
	// flinkNumbers is also the number of producer ids of partitions that the job leaves behind. A node
	// with a hundredth of the usual limits has room for 24,000.
	flinkNumbers = 32_000
)

// TestFlink runs Flink's exactly-once sink, which takes new transactional ids for each checkpoint,
// beyond the limit on producer ids. A node is killed. The job is killed before and at the limit, and
// resumes from its last checkpoint. Each number must be committed once.
func TestFlink(t *testing.T) {
	s := newSuiteWith(t, harness.Options{Flags: []string{"--limits-percent", "1"}})
	var err error
	s.classpath, err = buildFlink()
	s.Must(err)
	s.CreateTopic(flinkTopic, flinkPartitions, s.replication)
	job := s.background("flink", s.java("512m", "balsa.FlinkNumbers", s.bootstrap, flinkTopic,
		strconv.Itoa(flinkPartitions), strconv.Itoa(flinkNumbers), filepath.Join(s.Dir, "checkpoints")))
	reader := s.NewClient(s.Brokers, kgo.ConsumeTopics(flinkTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	committed := 0
	await := func(n int) {
		for committed < n {
			before := committed
			s.Eventually("the job commits", waitTimeout, func(ctx context.Context) error {
				ctx, cancel := context.WithTimeout(ctx, time.Second)
				defer cancel()
				if committed += reader.PollFetches(ctx).NumRecords(); committed == before {
					return fmt.Errorf("%d of %d numbers are committed; the job runs: %t", committed, n, job.Running())
				}
				return nil
			})
		}
	}
	restartJob := func() {
		s.Must(job.Kill())
		s.Must(job.Start())
	}
	await(flinkNumbers / 10)
	restartJob()
	await(flinkNumbers / 2)
	if len(s.Cluster.Nodes) > 1 {
		s.Must(s.Cluster.Restart(s.Within(waitTimeout), s.Cluster.Nodes[0], time.Second))
	}
	await(flinkNumbers / 8 * 7)
	restartJob()
	await(flinkNumbers)
	s.Eventually("the job ends", waitTimeout, func(context.Context) error {
		if job.Running() {
			return fmt.Errorf("process %d runs", job.PID())
		}
		return nil
	})
	s.Must(job.Stop(waitTimeout))

	s.checkNumbers()
	if n := strings.Count(job.LastLines(100_000), "resuming from"); n != 2 {
		t.Errorf("the job has resumed from %d checkpoints, want 2", n)
	}
	if *against != "balsa" {
		return
	}
	if strings.Contains(job.LastLines(100_000), "Unable to commit") {
		t.Error("a commit that the job has repeated after its restart is refused")
	}
	madeRoom := func(n *harness.Node) bool { return strings.Contains(n.LastLines(100_000), "to make room") }
	if !slices.ContainsFunc(s.Cluster.Nodes, madeRoom) {
		t.Error("no node has met the limit: the test proves nothing")
	}
}

// checkNumbers reads the whole output of the job.
func (s *suite) checkNumbers() {
	s.Helper()
	times := make([]int, flinkNumbers)
	s.readCommitted(flinkTopic, func(r *kgo.Record) {
		n, err := strconv.Atoi(string(r.Value))
		s.Must(err)
		times[n]++
	})
	if n := slices.IndexFunc(times, func(seen int) bool { return seen != 1 }); n >= 0 {
		s.Errorf("number %d is committed %d times", n, times[n])
	}
}
