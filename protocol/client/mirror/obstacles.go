package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"balsa/internal/human"
	"balsa/internal/timers"
)

const (
	// lookTime is the longest time for which a promotion that is not executed watches the source.
	lookTime = 2 * time.Second
	// roundPause is the time between two copies of the groups' offsets during a promotion.
	roundPause = time.Second
)

// promotionWatch finds out when mirrors can be promoted.
type promotionWatch struct {
	*Mirror
	PromoteOptions

	topics []string // the mirrors, sorted
	began  time.Time

	// These describe the rounds of offsets that have had no error.
	digests     map[string]uint64    // of the last one; nil: there was none
	first, last time.Time            // when the first one ended, and the last one began
	moved       map[string]time.Time // by group: when the last one ended that has found other offsets
}

// mirrors returns the topics to promote. Another command may have promoted some meanwhile.
func (w *promotionWatch) mirrors() []*topic {
	topics, _ := w.current()
	return slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool {
		_, selected := slices.BinarySearch(w.topics, t.name)
		return !selected || t.isPromoted()
	})
}

// await returns when nothing stands in the way, or with the obstacles when it gives up.
func (w *promotionWatch) await(ctx context.Context) (obstacles []string) {
	switch {
	case w.Source == nil:
		return w.withoutSource(ctx)
	case !w.Execute:
		return w.look(ctx)
	}
	for ctx.Err() == nil {
		round := time.Now()
		wasClear := len(w.ofRecords(w.Quiet)) == 0
		wasSettled := settled(w.mirrors(), w.began)
		groups := w.watchOffsets(ctx)
		obstacles = slices.Concat(w.ofRecords(w.Quiet), ofGroups(groups), w.ofCommits(groups))
		if len(obstacles) == 0 && len(w.digests) > 0 && w.last.Sub(w.first) < w.Quiet {
			obstacles = []string{fmt.Sprint("the offsets of groups must be seen to stand still for ", w.Quiet)}
		}
		if wasClear && len(obstacles) == 0 { // the offsets count only if all records were there before them
			unanswered := w.lookAgain(ctx)
			if obstacles = append(unanswered, w.ofRecords(w.Quiet)...); len(obstacles) == 0 {
				return nil
			}
		}
		waited := time.Since(w.began)
		if w.Force && wasSettled && waited > lookTime && (groups.err == nil || waited > patience) {
			return w.atAGlance(groups)
		}
		if len(obstacles) > 0 && (waited > w.Wait+w.Quiet || needsOperator(w.problemsOf(w.mirrors())) && !w.Force) {
			return obstacles
		}
		if len(obstacles) > 0 && w.Waiting != nil && waited > roundPause/2 { // at first nothing is known
			w.Waiting(obstacles)
		}
		timers.Sleep(ctx, roundPause-time.Since(round))
	}
	return obstacles
}

// look watches the source for a moment, and returns the obstacles.
func (w *promotionWatch) look(ctx context.Context) []string {
	w.awaitVerdicts(ctx)
	w.watchOffsets(ctx)
	timers.Sleep(ctx, min(w.Quiet, lookTime))
	unanswered := w.lookAgain(ctx)
	return append(unanswered, w.atAGlance(w.watchOffsets(ctx))...)
}

// atAGlance returns the obstacles that have shown so far, without waiting for the source to stand still.
func (w *promotionWatch) atAGlance(groups groupsResult) []string {
	return slices.Concat(w.ofRecords(0), w.ofWriters(w.Quiet+lookTime), ofGroups(groups), w.ofCommits(groups))
}

// lookAgain waits until the metadata and the ends of all partitions have been read anew. It returns an
// obstacle if that takes too long.
func (w *promotionWatch) lookAgain(ctx context.Context) []string {
	at := time.Now()
	w.refreshSoon()
	for time.Since(at) < statusTimeout && timers.Sleep(ctx, pollInterval) {
		w.mu.Lock()
		fresh := w.refreshed.After(at)
		w.mu.Unlock()
		stale := func(t *topic) bool {
			return t.some(func(k known) bool { return k.state < failing && !k.seen.After(at) })
		}
		if fresh && !slices.ContainsFunc(w.mirrors(), stale) {
			return nil
		}
	}
	return []string{"the source has not answered for all partitions"}
}

func needsOperator(problems []Problem) bool {
	return slices.ContainsFunc(problems, func(p Problem) bool { return p.Stopped })
}

func (w *promotionWatch) problemsOf(mirrors []*topic) []Problem {
	problems := problemList{}
	for _, t := range mirrors {
		t.report(problems)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.problems {
		problems.add("", p)
	}
	return problems.sorted()
}

// ofRecords returns the obstacles that concern records. The source's ends must have stood still for quiet.
func (w *promotionWatch) ofRecords(quiet time.Duration) (obstacles []string) {
	mirrors := w.mirrors()
	for _, p := range w.problemsOf(mirrors) {
		obstacles = append(obstacles, p.String())
	}
	var chained []string
	in := map[partitionState][]string{}
	var lag int64
	for _, t := range mirrors {
		if t.flows() && t.source.isMirror() {
			chained = append(chained, t.name)
		}
		for i, k := range t.partitions() {
			if k.state == behind {
				lag += k.lag()
			}
			if k.state != caughtUp || quiet > 0 && k.seen.Sub(k.first) < quiet {
				in[k.state] = append(in[k.state], fmt.Sprint(t.name, "/", i))
			}
		}
	}
	add := func(where []string, format string, args ...any) {
		if len(where) > 0 {
			obstacles = append(obstacles, Some(where)+": "+fmt.Sprintf(format, args...))
		}
	}
	add(chained, "the source's topic is a mirror too, and may lack records of its own source: promote it first")
	add(in[unknown], "the lag is unknown")
	add(in[behind], "the copy lacks %s", human.Plural(lag, "record"))
	add(in[inTransaction], "a transaction is open at the source")
	add(in[caughtUp], "the source must be seen to stand still for %v", quiet)
	return append(obstacles, w.ofWriters(quiet)...)
}

// ofWriters names the topics that have grown at the source within some time before the last look.
func (w *promotionWatch) ofWriters(within time.Duration) []string {
	if within == 0 {
		return nil
	}
	written := names(w.mirrors(), func(t *topic) bool {
		return t.some(func(k known) bool { return !k.written.IsZero() && k.seen.Sub(k.written) < within })
	})
	if len(written) == 0 {
		return nil
	}
	return []string{Some(written) + ": somebody has just written at the source, where the producers must stop"}
}

// ofGroups returns the obstacles that concern the state of groups.
func ofGroups(r groupsResult) (obstacles []string) {
	if len(r.active) > 0 {
		obstacles = append(obstacles, "groups have members at the source, so stop their consumers: "+Some(r.active))
	}
	if len(r.ahead) > 0 {
		obstacles = append(obstacles, "groups have read further in the target than at the source: "+Some(r.ahead)+
			"; after a trial delete them in the target, and otherwise start their consumers there")
	}
	return obstacles
}

// watchOffsets is copyOffsets, and notes which groups have committed at the source since the last round.
// The target's offsets would not show that, because another command may copy them too.
func (w *promotionWatch) watchOffsets(ctx context.Context) groupsResult {
	began := time.Now()
	r := w.copyOffsets(ctx)
	switch {
	case r.err != nil:
		return r
	case w.digests == nil:
		w.first, w.digests, w.moved = time.Now(), r.digests, map[string]time.Time{}
	}
	for name, digest := range r.digests {
		if digest != w.digests[name] {
			w.moved[name] = time.Now()
		}
	}
	w.digests, w.last = r.digests, began
	return r
}

// ofCommits finds the consumers that commit without being members.
func (w *promotionWatch) ofCommits(r groupsResult) []string {
	moved := slices.DeleteFunc(slices.Sorted(maps.Keys(w.moved)), func(name string) bool {
		return w.last.Sub(w.moved[name]) >= w.Quiet || slices.Contains(r.active, name)
	})
	if len(moved) == 0 {
		return nil
	}
	return []string{"groups have just committed at the source, so stop their consumers: " + Some(moved)}
}

// withoutSource says what may be missing.
func (w *promotionWatch) withoutSource(ctx context.Context) []string {
	obstacles := []string{"the source is not reachable, so it is unknown what it has, and whether it is in use"}
	mirrors := w.mirrors()
	// oldest describes the oldest of the topics' times, and the topics that have none.
	oldest := func(of func(note) int64, ifDated, ifNot string) {
		dated := slices.DeleteFunc(slices.Clone(mirrors), func(t *topic) bool { return of(t.note) == 0 })
		if len(dated) > 0 {
			first := slices.MinFunc(dated, func(a, b *topic) int { return cmp.Compare(of(a.note), of(b.note)) })
			obstacles = append(obstacles, fmt.Sprintf(ifDated, ago(of(first.note))))
		}
		if undated := names(mirrors, func(t *topic) bool { return of(t.note) == 0 }); len(undated) > 0 {
			obstacles = append(obstacles, Some(undated)+": "+ifNot)
		}
	}
	oldest(func(n note) int64 { return n.Complete },
		"records that were written after %s may be missing", "the copy is not known to have ever been complete")
	oldest(func(n note) int64 { return n.Offsets },
		"groups may get records again that they have read after %s", "the groups' offsets may never have been copied")
	open := 0
	for _, state := range askLeaders(ctx, w.Mirror, partitionsOf(mirrors), readStates) {
		open += int(state.value.Open)
	}
	if open > 0 {
		obstacles = append(obstacles, fmt.Sprintf("partitions have %s, which the promotion aborts",
			human.Plural(int64(open), "open transaction")))
	}
	return append(obstacles, "a transaction may be committed in one partition, and be missing in another")
}
