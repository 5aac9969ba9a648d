package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/timers"
	"balsa/protocol"
	"balsa/protocol/client/operator"
	"balsa/protocol/tagged"
	"balsa/server/archive/health"
)

const (
	awaitInterval = 500 * time.Millisecond
	// awaitQuietly is how long the command waits before it says that it does.
	awaitQuietly = 20 * time.Second
	// obstacleTimeout is how long a node may be unable to restore, for example while it restarts.
	obstacleTimeout = 15 * time.Second
)

// nodeReport is a node's answer about itself.
type nodeReport struct {
	health *protocol.Health
	full   bool  // its disk
	err    error // it does not answer
}

func (r *topicRestore) report(ctx context.Context, node int32) nodeReport {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	req.UnknownTags.Set(tagged.WantHealth, nil)
	resp, err := req.RequestWith(ctx, r.operated.Broker(node))
	if err != nil {
		return nodeReport{err: err}
	}
	full := slices.ContainsFunc(resp.Dirs,
		func(dir kmsg.DescribeLogDirsResponseDir) bool { return operator.DiskOf(&dir).Full() })
	return nodeReport{health: protocol.HealthTag(&resp.UnknownTags), full: full}
}

// obstacle returns the reason why the node cannot take a replica, or nil. reads says that the node
// must also read the backup.
func (n *nodeReport) obstacle(reads bool) error {
	switch {
	case n.err != nil:
		return fmt.Errorf("it does not answer: %w", n.err)
	case n.full:
		return errors.New("its disk is full")
	case !reads:
		return nil
	case n.health == nil:
		return errors.New("it does not tell its state")
	case n.health.Archive == nil || n.health.Archive.Location == "":
		return errors.New("it lacks the setting archive")
	}
	for _, f := range n.health.Archive.Failures {
		if f.Activity == string(health.Open) || f.Activity == string(health.Lease) {
			return errors.New(f.Cause)
		}
	}
	return nil
}

// failure returns the node's error with a topic, and for how long the node has had it.
func (n *nodeReport) failure(topic string) (cause string, age time.Duration) {
	if n.health == nil || n.health.Archive == nil {
		return "", 0
	}
	for _, f := range n.health.Archive.Failures {
		if f.Activity == string(health.Restore) && f.Subject == topic {
			return f.Cause, n.health.Now.Sub(f.Since)
		}
	}
	return "", 0
}

// checkNodes fails if a node that may get a partition cannot restore it.
func (r *topicRestore) checkNodes(ctx context.Context) error {
	began := time.Now()
	for _, node := range r.brokers {
		for {
			report := r.report(ctx, node)
			err := report.obstacle(true)
			if err == nil || report.full && report.health != nil { // the partition may go to another node
				break
			}
			if time.Since(began) > obstacleTimeout {
				return cli.Failf("`balsa cluster status` names the remedy",
					"nothing was restored: node %d cannot restore: %w", node, err)
			}
			if !timers.Sleep(ctx, awaitInterval) {
				return ctx.Err()
			}
		}
	}
	return nil
}

// watch is the wait for one topic.
type watch struct {
	topic   string
	hint    string // for a failure
	ordered time.Time
	blocked map[int32]time.Time // since when a node has an obstacle
}

// look judges the topic by the reports of the nodes that still have work. It returns done if all
// partitions have leaders, and no missing replica can come. lacking then says why some are missing.
func (w *watch) look(
	topic *operator.Topic, report func(int32) nodeReport, now time.Time,
) (done bool, lacking, failed error) {
	reads := map[int32]bool{} // by node; false: it only copies from a leader
	for _, p := range topic.Partitions {
		for i, node := range p.Replicas {
			if first := p.Leader < 0 && i == 0; first || p.Leader >= 0 && !slices.Contains(p.ISR, node) {
				reads[node] = reads[node] || first
			}
		}
	}
	done = topic.Replication().Leaderless == 0
	for node, reads := range reads {
		r := report(node)
		// An older failure may be that of an earlier topic with this name, which the node forgets
		// soon.
		if cause, age := r.failure(w.topic); cause != "" &&
			(age <= now.Sub(w.ordered) || now.Sub(w.ordered) > obstacleTimeout) {
			return false, nil, cli.Failf(w.hint, "node %d has failed to restore topic %s: %s", node, w.topic,
				cause)
		}
		err := r.obstacle(reads)
		if _, known := w.blocked[node]; err == nil || !known {
			w.blocked[node] = now
		}
		switch {
		case err == nil || now.Sub(w.blocked[node]) < obstacleTimeout:
			done = false
		case reads:
			return false, nil, cli.Failf(w.hint, "node %d cannot restore topic %s: %w", node, w.topic, err)
		default:
			lacking = fmt.Errorf("%s lacks its replicas on node %d for now: %w", w.topic, node, err)
		}
	}
	return done, lacking, nil
}

// await waits until each partition has a leader and all its replicas, or until a node fails.
func (r *topicRestore) await(ctx context.Context, w *wanted) error {
	watch := watch{topic: w.name, ordered: w.ordered, blocked: map[int32]time.Time{}}
	watch.hint = "`balsa cluster status` shows whether the nodes go on. To begin again, run " + w.deleteCommand()
	for seen, told := time.Now(), false; ; {
		limited, cancel := context.WithTimeout(ctx, r.Timeout)
		topic, err := r.operated.Topic(limited, w.name)
		cancel()
		switch {
		case err == nil:
			seen = time.Now()
			done, lacking, failed := watch.look(&topic, func(node int32) nodeReport { return r.report(ctx, node) },
				seen)
			if done && lacking != nil {
				w.warnf("%v", lacking)
			}
			if done || failed != nil {
				return failed
			}
		case errors.Is(err, kerr.UnknownTopicOrPartition) && time.Since(seen) > r.Timeout:
			return fmt.Errorf("topic %s was deleted during its restore", w.name)
		case time.Since(seen) > r.Timeout+obstacleTimeout:
			return fmt.Errorf("wait for topic %s, which the nodes may still restore: %w", w.name, err)
		}
		if !told && time.Since(w.ordered) > awaitQuietly {
			told = true
			fmt.Fprintf(r.std.Err, "the nodes are restoring %s, and go on if this command ends\n", w.name)
		}
		if !timers.Sleep(ctx, awaitInterval) {
			return ctx.Err()
		}
	}
}
