package operator

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
)

// History is the last hour of a topic or a group. An unknown number is -1. Apache Kafka keeps no history,
// and a request for it may fail: then all numbers are unknown.
type History struct {
	// In and Out are the mean rates of the last minute. Out counts the messages that consumers have
	// committed, or that workers have acknowledged or given up.
	In  float64 `json:"in_per_second"`
	Out float64 `json:"out_per_second"`

	Trend        Trend             `json:"trend,omitempty"`
	EmptySeconds float64           `json:"empty_in_seconds"` // until the backlog is gone
	Since        time.Time         `json:"since,omitzero"`   // when Growing or Stalled began, at the latest
	Samples      []queueing.Sample `json:"samples,omitempty"`

	Now     time.Time `json:"-"` // by the broker's clock
	Backlog int64     `json:"-"` // at present
}

// Activity says who works for a group of a queue, and how fast.
type Activity struct {
	History

	Workers int64             `json:"workers"`
	List    []queueing.Worker `json:"worker_list,omitempty"` // up to queueing.MaxWorkers
}

// QueueActivity returns the activity for each element of stats. The backlog of a queue is its
// messages that wait or are in flight.
func (c *Cluster) QueueActivity(ctx context.Context, stats []queue.Stats) []Activity {
	subjects := make([]queueing.Subject, len(stats))
	for i, s := range stats {
		topics := []string{s.Queue}
		for _, p := range s.Partitions {
			if p.Topic != "" {
				topics = append(topics, p.Topic)
			}
		}
		subjects[i] = queueing.Subject{Group: s.Group, Topics: slices.Compact(topics)}
	}
	answer := c.askActivity(ctx, subjects, true)
	all := make([]Activity, len(stats))
	for i, r := range answer.Results {
		all[i] = Activity{History: queueHistory(&stats[i], r.Samples, answer.Now), Workers: r.Workers, List: r.List}
		if r.Workers == 0 && stats[i].InFlight != 0 { // a client of SQS is silent while it works
			all[i].Workers = queueing.UnknownCount
		}
	}
	return all
}

func queueHistory(s *queue.Stats, samples []queueing.Sample, now time.Time) History {
	judge := newHistory
	if s.InFlight > 0 {
		judge = newBusyHistory
	}
	h := judge(samples, queueing.AddLag(s.Waiting, s.InFlight), now)
	if s.Waiting == 0 || s.HoldsDeadLetters { // a job may take long, and dead letters wait
		return h.withoutStall()
	}
	return h
}

// GroupHistory returns the history of each measured group, in the topics of its Progress.
func (c *Cluster) GroupHistory(ctx context.Context, groups ...Group) []History {
	subjects := make([]queueing.Subject, len(groups))
	for i := range groups {
		subjects[i] = groups[i].subject()
	}
	answer := c.askActivity(ctx, subjects, false)
	all, stalled := make([]History, len(groups)), map[string]int{}
	for i, r := range answer.Results {
		judge := newHistory
		if slices.ContainsFunc(groups[i].Progress, func(p Progress) bool { return p.inFlight > 0 }) {
			judge = newBusyHistory
		}
		all[i] = judge(r.Samples, groups[i].backlog(), answer.Now)
		if !groups[i].hasWaiting() {
			all[i] = all[i].withoutStall()
		}
		if all[i].Trend == Stalled && groups[i].Type == ShareGroup {
			stalled[groups[i].Name] = i
		}
	}
	if len(stalled) == 0 {
		return all
	}
	// The group of a dead-letter queue has its name.
	for _, t := range c.taggedTopics(ctx, slices.Collect(maps.Keys(stalled))) {
		if t.Topic != nil && len(protocol.BytesTag(&t.UnknownTags, tagged.Sources)) > 0 {
			all[stalled[*t.Topic]] = all[stalled[*t.Topic]].withoutStall()
		}
	}
	return all
}

// subject has no topics if the group has a lag in a topic without a commit. Brokers do not sample
// such a topic, so their sum would be too low.
func (g *Group) subject() queueing.Subject {
	s, committed := queueing.Subject{Group: g.Name}, map[string]bool{}
	for _, p := range g.Progress {
		if !committed[p.Topic] && (p.Committed >= 0 || p.Lag < 0) {
			committed[p.Topic], s.Topics = true, append(s.Topics, p.Topic)
		}
	}
	unsampled := func(p Progress) bool { return p.Lag > 0 && !committed[p.Topic] }
	if g.Name == "" || slices.ContainsFunc(g.Progress, unsampled) {
		return queueing.Subject{}
	}
	return s
}

// hasWaiting says whether a message surely waits. A consumer's lag of 1 may be the marker of a
// transaction.
func (g *Group) hasWaiting() bool {
	return slices.ContainsFunc(g.Progress, func(p Progress) bool {
		if g.Type == ShareGroup {
			return p.Lag > p.inFlight+p.delayed
		}
		return p.Lag > 1
	})
}

// backlog returns the lag without delayed messages.
func (g *Group) backlog() (sum int64) {
	if len(g.Progress) == 0 {
		return queueing.UnknownLag
	}
	for _, p := range g.Progress {
		sum = queueing.AddLag(sum, p.Lag-min(p.delayed, max(0, p.Lag)))
	}
	return sum
}

// TopicHistory returns the traffic of each topic: only In is known.
func (c *Cluster) TopicHistory(ctx context.Context, topics ...string) []History {
	subjects := make([]queueing.Subject, len(topics))
	for i := range topics {
		subjects[i].Topics = topics[i : i+1]
	}
	answer := c.askActivity(ctx, subjects, false)
	all := make([]History, len(topics))
	for i, r := range answer.Results {
		all[i] = newHistory(r.Samples, queueing.UnknownLag, answer.Now)
	}
	return all
}

// activityTimeout limits one request, because the other numbers of a command or page wait for it.
const activityTimeout = 3 * time.Second

// askActivity returns a result for each subject. After a failure the rest stays unknown.
func (c *Cluster) askActivity(
	ctx context.Context, subjects []queueing.Subject, workers bool,
) queueing.ActivityResponse {
	all := queueing.ActivityResponse{
		Results: slices.Repeat([]queueing.Activity{{Workers: queueing.UnknownCount}}, len(subjects)),
	}
	for done := 0; done < len(subjects); {
		q := queueing.ActivityRequest{Subjects: firstBatch(subjects[done:]), Workers: workers}
		req := kmsg.NewPtrDescribeClusterRequest()
		req.UnknownTags.Set(tagged.Activity, wire.Append(nil, &q))
		limited, cancel := context.WithTimeout(ctx, activityTimeout)
		resp, err := req.RequestWith(limited, c.Client)
		cancel()
		var a queueing.ActivityResponse
		if err != nil || wire.Decode(protocol.BytesTag(&resp.UnknownTags, tagged.Activity), &a) != nil ||
			len(a.Results) != len(q.Subjects) {
			break
		}
		all.Now = a.Now
		done += copy(all.Results[done:], a.Results)
	}
	return all
}

// firstBatch returns the subjects that fit into one request and do not overlap, but at least one.
func firstBatch(subjects []queueing.Subject) []queueing.Subject {
	const overhead = 8 // of a name
	size, seen := overhead, map[[2]string]bool{}
	for i, s := range subjects {
		size += len(s.Group) + overhead
		overlaps := false
		for _, topic := range s.Topics {
			size += len(topic) + overhead
			overlaps = overlaps || seen[[2]string{s.Group, topic}]
			seen[[2]string{s.Group, topic}] = true
		}
		if i == queueing.MaxSubjects || size > queueing.MaxActivityBytes ||
			len(seen) > queueing.MaxSubjectTopics || overlaps {
			return subjects[:max(i, 1)]
		}
	}
	return subjects
}
