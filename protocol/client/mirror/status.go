package mirror

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/internal/human"
	"balsa/internal/timers"
	"balsa/protocol/rules/mirroring"
)

// statusTimeout is how long Status waits for a partition that does not answer.
const statusTimeout = 10 * time.Second

// Status compares both clusters as Run does, but changes nothing. So it needs no running copy, and does
// not rely on one.
func (m *Mirror) Status(ctx context.Context) (*Report, error) {
	stop, err := m.start(ctx, observing)
	if err != nil {
		return nil, err
	}
	defer stop()
	m.awaitVerdicts(ctx)
	topics, _ := m.current()
	if slices.ContainsFunc(topics, (*topic).flows) {
		m.copyOffsets(ctx) // only finds what would keep them from being copied
	}
	r := m.Report()
	m.addLeftBehind(ctx, r, topics)
	return r, ctx.Err()
}

// awaitVerdicts waits until the source has confirmed or contradicted each partition. It gives up when no
// further one has got its verdict for statusTimeout.
func (m *Mirror) awaitVerdicts(ctx context.Context) {
	for fewest, moved := -1, time.Now(); time.Since(moved) < statusTimeout; {
		topics, _ := m.current()
		open := 0
		for _, t := range topics {
			if t.problem != nil && isFinal(t.problem.err) && t.problem.state() < stopped {
				open++
			}
			for _, k := range t.partitions() {
				if t.flows() && k.state >= unknown && k.state < stopped {
					open++
				}
			}
		}
		if fewest < 0 || open < fewest {
			fewest, moved = open, time.Now()
		}
		if open == 0 || !timers.Sleep(ctx, pollInterval) {
			return
		}
	}
}

// partitionsOf returns the target's partitions of some topics.
func partitionsOf(topics []*topic) (all []partition) {
	for _, t := range topics {
		for i := range t.target.leaders {
			all = append(all, partition{t, int32(i)})
		}
	}
	return all
}

// addLeftBehind gives the promoted topics of a report their lag: the records that only the source has.
func (m *Mirror) addLeftBehind(ctx context.Context, r *Report, topics []*topic) {
	// The offsets of another cluster say nothing about the promoted topic, nor do those of its own mirror.
	promoted := slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool {
		return !t.isPromoted() || t.source == nil || t.target.mirror.Cluster != t.cluster || t.runsBackwards()
	})
	if len(promoted) == 0 {
		return
	}
	states := askLeaders(ctx, m, partitionsOf(promoted), readStates)
	names := make([]string, len(promoted))
	for i, t := range promoted {
		names[i] = t.name
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ends, _ := kadm.NewClient(m.Source).ListEndOffsets(ctx, names...) // a missing partition counts below
	for _, t := range promoted {
		left, err := t.leftBehind(states, ends)
		i := slices.IndexFunc(r.Topics, func(reported TopicReport) bool { return reported.Name == t.name })
		p := Problem{Where: []string{t.name}, Since: time.UnixMilli(t.target.mirror.Promoted)}
		switch {
		case err != nil:
			p.Reason = fmt.Sprint("it is unknown whether somebody still writes at the source: ", err)
		case left > 0:
			p.Reason, p.Stopped = fmt.Sprintf("the source has %s that the target lacks: somebody has written there "+
				"after the promotion, or it was forced", human.Plural(left, "record")), true
		}
		if err == nil && i >= 0 {
			r.Topics[i].Lag = &left
		}
		if p.Reason != "" {
			r.Problems = append(r.Problems, p)
		}
	}
}

// leftBehind counts the offsets of the source behind the end of a promoted copy. All records of a topic
// that was made anew count.
func (t *topic) leftBehind(states answers[mirroring.State], ends kadm.ListedOffsets) (left int64, err error) {
	same := t.target.mirror.TopicID == "" || t.target.mirror.TopicID == textID(t.source.id)
	for i := range int32(len(t.source.leaders)) {
		end, ok := ends.Lookup(t.name, i)
		state := states[partitionKey{t.name, i}] // zero for a partition that only the source has
		switch {
		case !ok:
			return 0, atSource(errNoAnswer)
		case end.Err != nil:
			return 0, atSource(end.Err)
		case state.err != nil:
			return 0, atTarget(state.err)
		case same:
			left += max(0, end.Offset-state.value.End)
		default:
			left += end.Offset
		}
	}
	return left, atSource(t.source.err)
}
