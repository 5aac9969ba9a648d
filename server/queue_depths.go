package server

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/keylimit"
	"balsa/internal/timers"
	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/internal/observe"
	"balsa/server/internal/queuestate"
	"balsa/server/metrics"
)

// maxCounting keeps a scrape within Prometheus's default timeout. After it, all unread records count
// as waiting.
const maxCounting = 3 * time.Second

// queueDepths adds up the share groups of the partitions that this node leads.
func (s *Server) queueDepths() metrics.Queues {
	sums, deadline := depthSums{at: map[[2]string]int{}}, time.Now().Add(maxCounting)
	// A topic gets a number only where it has a leader. Otherwise 0 would stand for unknown.
	letters, sources := map[string]int64{}, s.resolver.DeadLetterSources(s.Image())
	for p := range observe.Led(s.manager) {
		start, end, _ := p.Offsets()
		undone := int64(end - start)
		for _, d := range p.Depths(deadline) {
			sums.add(p, &d)
			if d.Group == p.Topic { // redrives read dead letters as this group
				undone = d.Waiting + d.InFlight + d.Delayed
			}
		}
		if len(sources[p.Topic]) > 0 {
			letters[p.Topic] += undone
		}
	}
	misplaced := map[string]int64{}
	for topic, m := range s.misplaced() {
		misplaced[topic] = m.Total()
	}
	return metrics.Queues{Depths: sums.depths, DeadLetters: letters, Misplaced: misplaced}
}

// depthSums has a depth for each topic and group.
type depthSums struct {
	depths []metrics.Depth
	at     map[[2]string]int // the place of a topic and group in depths
}

// add adds the depth of a group in one partition.
func (s *depthSums) add(p observe.Partition, d *observe.Depth) {
	key := [2]string{p.Topic, d.Group}
	i, known := s.at[key]
	if !known {
		i = len(s.depths)
		s.at[key] = i
		s.depths = append(s.depths, metrics.Depth{Topic: p.Topic, Group: d.Group})
	}
	sum := &s.depths[i]
	sum.Waiting += d.Waiting
	sum.InFlight += d.InFlight
	sum.Delayed += d.Delayed
	sum.DeadLettering += d.DeadLettering
	if r, err := p.Report(d.Group, 0); err == nil {
		sum.HeldByInFlight += r.Held[keylimit.ByInFlight]
		sum.HeldByRate += r.Held[keylimit.ByRate]
		sum.HeldByOrder += r.Held[keylimit.ByOrder]
		sum.Paused = sum.Paused || r.Paused
		if r.Full {
			sum.FullIndexes++
		}
	}
	if d.Waiting+d.InFlight+d.DeadLettering == 0 {
		return
	}
	if t, ok := p.DueSince(d.Group); ok && (sum.Oldest.IsZero() || t.Before(sum.Oldest)) {
		sum.Oldest = t
	}
}

// sqsLength implements sqs.Config.Length.
func (s *Server) sqsLength(
	ctx context.Context, by access.Caller, name string,
) (ready, inFlight, delayed int64, _ error) {
	image, rights := s.Image(), s.frontEnds.amqp.Rights(by)
	t := image.TopicsByName[name]
	if t == nil {
		return 0, 0, 0, &queue.NotFoundError{Queue: name}
	}
	options := queuestate.Options{Confirm: queuestate.ConfirmOwn, Rights: rights}
	var q queuestate.Queue
	timers.FollowLeader(ctx, maxCounting, func() bool {
		q = s.queueStates.Ask(ctx, image, options, t)[0]
		return !q.Known
	})
	if !q.Known {
		return 0, 0, 0, fmt.Errorf("count the messages of queue %s: %w", name, kerr.LeaderNotAvailable)
	}
	return q.Ready, q.InFlight, q.Delayed, nil
}
