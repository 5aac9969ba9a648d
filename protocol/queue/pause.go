package queue

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/tagged"
)

// PausedError means that messages cannot be moved, because their queue is paused.
type PausedError struct{ Queue string }

func (e *PausedError) Error() string {
	return "queue " + e.Queue + " is paused, so its messages cannot be received or moved"
}

// PauseResult is the result of Pause and Resume.
type PauseResult struct {
	Queue string `json:"queue"`
	// Groups are now paused or resumed. Changed lists the groups whose state this call has changed.
	Groups  []string `json:"groups"`
	Changed []string `json:"changed"`
	// Kept are the groups that Resume left paused, because their pause also holds for other topics.
	Kept []string `json:"kept,omitempty"`
	// Unconfirmed means that some leader did not confirm the change in time. It follows the change as
	// soon as it has the cluster's metadata.
	Unconfirmed bool `json:"unconfirmed,omitzero"`
}

// Pause stops the deliveries of a queue to a group, or to all groups that the client may describe if
// group is empty. Messages in flight can still be acknowledged. Limits stay as they are, and only
// Resume ends the pause. A group with another name than the queue goes on with its other topics.
//
// Pause returns when the leaders of all partitions have stopped, or sets Unconfirmed. If one group
// is refused, none is paused. Errors: those of SetLimit.
func (q *Queues) Pause(ctx context.Context, queue, group string) (PauseResult, error) {
	return q.setPaused(ctx, queue, group, true)
}

// Resume ends a Pause. A group that is paused in other topics too is resumed in all of them, but only
// if group names it.
func (q *Queues) Resume(ctx context.Context, queue, group string) (PauseResult, error) {
	return q.setPaused(ctx, queue, group, false)
}

func (q *Queues) setPaused(ctx context.Context, queue, named string, paused bool) (PauseResult, error) {
	result := PauseResult{Queue: queue, Groups: []string{}, Changed: []string{}}
	groups, err := q.groupsOf(ctx, queue, named)
	if err != nil {
		return result, err
	}
	before, err := q.Describe(ctx, groups...)
	if err != nil {
		return result, err
	}
	own := shareGroups(before).only(queue)
	var all []alteration
	for _, group := range groups {
		whole := group == queue || slices.Contains(own, group) // it serves no other queue
		configs := map[string]string{keylimit.PausedPrefix + queue: ""}
		switch {
		case paused && whole:
			configs = map[string]string{keylimit.ConfigPaused: "true"}
		case paused:
			configs[keylimit.PausedPrefix+queue] = "true"
		case whole || named != "":
			configs[keylimit.ConfigPaused] = ""
		}
		all = append(all, ofGroup(group, configs))
	}
	if err := q.alterTogether(ctx, all...); err != nil {
		return result, err
	}
	for i, group := range groups {
		if _, removed := all[i].configs[keylimit.ConfigPaused]; !paused && !removed && q.pausedWhole(ctx, group) {
			result.Kept = append(result.Kept, group)
			continue
		}
		if result.Groups = append(result.Groups, group); before[group].paused(queue) != paused {
			result.Changed = append(result.Changed, group)
		}
	}
	result.Unconfirmed = !q.awaitPause(ctx, queue, result.Groups, paused)
	return result, nil
}

// pausedWhole says whether a group is paused in all topics.
func (q *Queues) pausedWhole(ctx context.Context, group string) bool {
	configs, _ := q.settings(ctx, kmsg.ConfigResourceTypeGroupConfig, group) // awaitPause notices the pause, too
	return keylimit.Paused(configs, "")
}

// pauseWait is how long Pause and Resume wait for the leaders.
const pauseWait = 5 * time.Second

// awaitPause waits until the leaders of a queue have paused or resumed groups, because each leader goes
// by its own metadata.
func (q *Queues) awaitPause(ctx context.Context, queue string, groups []string, paused bool) bool {
	ctx, cancel := context.WithTimeout(ctx, min(pauseWait, q.timeout()))
	defer cancel()
	for _, group := range groups {
		for !q.leadersAgree(ctx, queue, group, paused) {
			if !timers.Sleep(ctx, retryPause) {
				return false
			}
		}
	}
	return true
}

func (q *Queues) leadersAgree(ctx context.Context, queue, group string, paused bool) bool {
	topics, ok := q.askLeaders(ctx, group, nil)
	if !ok {
		return false
	}
	for _, t := range topics {
		if t.Topic != queue && (group != queue || !paused) { // a subscription may have a pause of its own
			continue
		}
		if t.Topic == queue && protocol.HasTag(&t.UnknownTags, tagged.Paused) != paused {
			return false // the coordinator would still show the old state
		}
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 || p.StartOffset >= 0 && reportIn(&p.UnknownTags).Paused != paused {
				return false
			}
		}
	}
	return true
}

// paused says whether the group is paused in a topic.
func (s States) paused(topic string) bool {
	for _, state := range s[topic] {
		return state.Paused
	}
	return false
}

// pausedIn returns the groups that are paused in a topic, sorted.
func (g shareGroups) pausedIn(topic string) (paused []string) {
	for _, group := range g.of(topic) {
		if g[group].paused(topic) {
			paused = append(paused, group)
		}
	}
	return paused
}
