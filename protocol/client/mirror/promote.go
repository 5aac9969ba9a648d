package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"balsa/internal/human"
	"balsa/internal/timers"
	"balsa/protocol/rules/mirroring"
)

// PromoteOptions say how to promote.
type PromoteOptions struct {
	Execute bool // false: only look for obstacles
	Force   bool // promote despite obstacles, after copying what can be copied
	// Quiet is for how long nobody must have written or committed at the source.
	Quiet time.Duration
	// Wait is for how long obstacles may last.
	Wait time.Duration
	// Waiting is called about once a second with the obstacles, while there are any. It may be nil.
	Waiting func(obstacles []string)
}

// Promotion is the outcome of Promote.
type Promotion struct {
	Topics   []string `json:"topics"`         // the mirrors that the call has promoted, or would promote
	Earlier  []string `json:"promotedBefore"` // the selected topics that were promoted before
	Executed bool     `json:"executed"`       // all of them take writes now
	Compared bool     `json:"compared"`       // the source has answered
	// Obstacles stand in the way. If Executed is set, Force has overridden them.
	Obstacles []string `json:"obstacles"`
	Aborted   int      `json:"abortedTransactions"` // counted for each partition
	// Problems were found afterwards, such as a record that has reached the source during the promotion.
	Problems []Problem `json:"problems"`
}

// ErrObstacles means that no topic was promoted, because of Promotion.Obstacles.
var ErrObstacles = errors.New("the promotion has obstacles")

// Promote makes the selected mirrors ordinary topics. It copies what they lack, waits until there is no
// obstacle, and returns when all their partitions take writes. If it is interrupted, each topic is either
// promoted or an intact mirror, and a second call does the rest.
func (m *Mirror) Promote(ctx context.Context, o PromoteOptions) (*Promotion, error) {
	began, mode := time.Now(), observing
	if o.Execute {
		mode = finishing
	}
	stop, err := m.start(ctx, mode)
	if err != nil {
		return nil, err
	}
	defer stop()
	topics, _ := m.current()
	p := &Promotion{Topics: names(topics, (*topic).isMirror), Earlier: names(topics, (*topic).isPromoted)}
	p.Compared, p.Obstacles, p.Problems = m.Source != nil, []string{}, []Problem{}
	if len(p.Topics)+len(p.Earlier) == 0 {
		return nil, ErrNoTopics
	}
	if missing := m.Topics.unmatched(slices.Concat(p.Topics, p.Earlier)); len(missing) > 0 {
		return nil, fmt.Errorf("nothing is promoted, because the target has no mirror %s", Some(missing))
	}
	if others := names(topics, func(t *topic) bool { return !t.isMirror() && !t.isPromoted() }); len(others) > 0 {
		m.tell("the source has topics that are not mirrored: %s", Some(others))
	}
	if len(p.Topics) > 0 {
		w := &promotionWatch{Mirror: m, PromoteOptions: o, topics: p.Topics, began: began}
		if p.Obstacles = append(p.Obstacles, w.await(ctx)...); ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if beyond := m.groups.beyond; len(beyond) > 0 && len(p.Obstacles) == 0 { // the source stands still
			m.tell("groups have offsets beyond the end of the source's log, and go on at that end: %s", Some(beyond))
		}
	}
	switch {
	case len(p.Obstacles) > 0 && !o.Force:
		return p, ErrObstacles
	case !o.Execute:
		return p, nil
	}
	if err := m.markPromoted(ctx, p.Topics); err != nil {
		return nil, err
	}
	stop()
	return p, m.confirmPromotion(ctx, p)
}

// names returns the names of the topics for which a condition holds.
func names(topics []*topic, holds func(*topic) bool) []string {
	all := []string{}
	for _, t := range topics {
		if holds(t) {
			all = append(all, t.name)
		}
	}
	return all
}

// markPromoted is the step that cannot be undone. The leaders of the target do the rest by themselves.
func (m *Mirror) markPromoted(ctx context.Context, topics []string) error {
	promoted := []setting{{mirroring.ConfigPromoted, strconv.FormatInt(time.Now().UnixMilli(), 10)}}
	for chunk := range slices.Chunk(topics, 10*topicsAtOnce) {
		err := persist(ctx, patience, func() error { return setConfigs(ctx, m.Target, chunk, promoted) })
		if err != nil {
			return fmt.Errorf("promote: %w", err)
		}
	}
	return nil
}

// confirmPromotion waits until every partition takes writes, and then compares with the source once more.
func (m *Mirror) confirmPromotion(ctx context.Context, p *Promotion) (err error) {
	all := slices.Sorted(slices.Values(slices.Concat(p.Topics, p.Earlier)))
	var topics []*topic
	timers.FollowLeader(ctx, patience, func() bool {
		topics, err = m.readPromoted(ctx, all, p)
		return err != nil && timers.Sleep(ctx, pollInterval)
	})
	if err != nil {
		return fmt.Errorf("the topics are promoted, but it is not confirmed that they take writes: %w", err)
	}
	p.Executed = true
	m.dropNotes(ctx, all)
	if m.source != nil {
		var after Report
		m.addLeftBehind(ctx, &after, topics)
		p.Problems = append(p.Problems, after.Problems...)
	}
	return nil
}

// readPromoted returns the named topics, or an error unless all their partitions take writes. It counts
// the aborted transactions.
func (m *Mirror) readPromoted(ctx context.Context, all []string, p *Promotion) (topics []*topic, _ error) {
	target, err := readView(ctx, m.Target, m.Topics)
	if err != nil {
		return nil, atTarget(err)
	}
	for _, name := range all {
		t := &topic{name: name, target: target.topics[name]}
		if m.source != nil {
			t.source, t.cluster = m.source.topics[name], m.source.cluster
		}
		if !t.isPromoted() {
			return nil, fmt.Errorf("a node of the target does not know yet that %s is promoted", name)
		}
		topics = append(topics, t)
	}
	p.Aborted = 0
	for key, state := range askLeaders(ctx, m, partitionsOf(topics), readStates) {
		if state.err != nil {
			return nil, fmt.Errorf("%s/%d: %w", key.topic, key.index, state.err)
		}
		if state.value.Phase != mirroring.Promoted {
			return nil, fmt.Errorf("%s/%d is still aborting its open transactions", key.topic, key.index)
		}
		if _, ok := slices.BinarySearch(p.Topics, key.topic); ok {
			p.Aborted += int(state.value.Open)
		}
	}
	return topics, nil
}

// ago describes a time of a note.
func ago(ms int64) string {
	at := time.UnixMilli(ms)
	return fmt.Sprintf("%s (%s ago)", at.Format(time.RFC3339), human.Roughly(max(time.Since(at), time.Second)))
}
