package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/internal/timers"
	"balsa/protocol/client/operator"
)

const (
	// followInterval is how often a waiting command checks the progress.
	followInterval = 250 * time.Millisecond
	// followSilence is the longest time without a line of progress, even if nothing changed.
	followSilence = 10 * time.Second
	// blockedInterval is how often the command looks for moves that need a node which is down.
	blockedInterval = 3 * time.Second
	// followTimeout is how long the command retries while no broker answers. It is longer than the
	// election of a leader.
	followTimeout = time.Minute
)

// movesGoOn is printed when the command ends before the moves do.
const movesGoOn = "the moves go on: watch them with `balsa cluster status`, cancel them with `balsa topic reassign --cancel`"

// follow prints the progress and returns when all partitions of the report have moved.
func (m *mover) follow(ctx context.Context, started time.Time) error {
	left := make(map[operator.Partition]int64, len(m.report.Moves))
	for _, move := range m.report.Moves {
		left[move.name()] = move.Bytes
	}
	said := moveProgress{checked: started}
	answered := time.Now()
	for len(left) > 0 {
		moving, err := m.listed(ctx)
		switch {
		case ctx.Err() != nil:
			m.say("%s", movesGoOn)
			return ctx.Err()
		case err != nil && time.Since(answered) > followTimeout:
			return cli.Failf(movesGoOn, "cannot follow the moves any more: %w", err)
		case err == nil:
			answered = time.Now()
			for key := range left {
				if _, on := moving[key]; !on {
					delete(left, key)
				}
			}
			m.tellBlocked(ctx, &said, left, moving)
		}
		m.tell(&said, left, started)
		if len(left) == 0 {
			break
		}
		timers.Sleep(ctx, followInterval)
	}
	return m.verify(ctx)
}

// listed returns all partitions that are moving.
func (m *mover) listed(ctx context.Context) (operator.Moves, error) {
	ctx, cancel := m.limited(ctx)
	defer cancel()
	return m.cluster.Moves(ctx)
}

// moveProgress is the progress that was printed last.
type moveProgress struct {
	left int // partitions that had not moved
	at   time.Time

	down    []int32   // nodes that the moves waited for
	checked time.Time // when tellBlocked last looked for those
}

// tellBlocked names the nodes that keep the remaining partitions from moving, whenever
// these nodes change. It removes other partitions from moving.
func (m *mover) tellBlocked(
	ctx context.Context, said *moveProgress, left map[operator.Partition]int64, moving operator.Moves,
) {
	if time.Since(said.checked) < blockedInterval {
		return
	}
	said.checked = time.Now()
	maps.DeleteFunc(moving, func(p operator.Partition, _ operator.Moving) bool {
		_, followed := left[p]
		return !followed
	})
	ctx, cancel := m.limited(ctx)
	defer cancel()
	blocked, err := m.cluster.Blocked(ctx, moving)
	if err != nil || slices.Equal(blocked.Nodes, said.down) {
		return // follow reports a cluster that does not answer
	}
	if said.down = blocked.Nodes; len(said.down) > 0 {
		otherwise := "move its replicas too with `balsa cluster drain`, or run `balsa topic reassign --cancel`"
		if blocked.Leaderless {
			otherwise = "see `balsa cluster recover --help`, because a majority of the replicas is down"
		}
		m.say("%s cannot move while %s: start or repair that node; if you cannot, %s",
			firstOf(blocked.Partitions[0], len(blocked.Partitions)), strings.Join(blocked.Causes, " and "), otherwise)
	}
}

// firstOf names the first of n partitions, and counts the others.
func firstOf(first operator.Partition, n int) string {
	if n == 1 {
		return first.String()
	}
	return fmt.Sprintf("%s and %s", first, human.Plural(int64(n-1), "other partition"))
}

// tell prints the progress if it has changed, at most once a second. Without a change it prints
// after followSilence.
func (m *mover) tell(said *moveProgress, left map[operator.Partition]int64, started time.Time) {
	now := time.Now()
	changed, since := said.at.IsZero() || said.left != len(left), now.Sub(said.at)
	if len(left) > 0 && (since < time.Second || !changed && since < followSilence) || !changed && len(left) == 0 {
		return
	}
	said.left, said.at = len(left), now
	missing := int64(0)
	for _, bytes := range left {
		missing += bytes
	}
	m.say("%6.1f s  %d of %s moved, %s of %s", now.Sub(started).Seconds(), m.report.Partitions-len(left),
		human.Plural(int64(m.report.Partitions), "partition"), human.Bytes(m.report.Bytes-missing), human.Bytes(m.report.Bytes))
}

// verifyTimeout is how long the metadata of a broker may be out of date after the moves have
// ended.
const verifyTimeout = 5 * time.Second

// verify fails if some partition does not have the planned replicas: then somebody canceled or
// changed its move. It waits up to verifyTimeout until all new replicas are in the ISR. Otherwise
// `balsa cluster status` right after this command would report them as under-replicated.
func (m *mover) verify(ctx context.Context) error {
	for started := time.Now(); ; {
		inSync, err := m.compare(ctx)
		if err == nil && inSync || ctx.Err() != nil || time.Since(started) > verifyTimeout {
			return err
		}
		timers.Sleep(ctx, followInterval)
	}
}

// compare compares the replicas of the moved partitions with the plan. The error lists the
// partitions that differ. inSync says whether all replicas are in the ISR.
func (m *mover) compare(ctx context.Context) (inSync bool, differences error) {
	layout, err := m.layout(ctx)
	if err != nil {
		return false, err
	}
	want := make(map[operator.Partition][]int32, len(m.report.Moves))
	for _, move := range m.report.Moves {
		want[move.name()] = move.To
	}
	inSync = true
	for _, p := range layout.Partitions {
		key := operator.Partition{Topic: p.Topic, Number: p.Number}
		to, ok := want[key]
		inSync = inSync && (!ok || layout.InSync[key] >= len(to))
		if ok && !sameNodes(to, p.Replicas) {
			differences = errors.Join(differences, fmt.Errorf("%s is on %s, not on %s: its move was canceled or changed",
				key, cli.NodeList(p.Replicas), cli.NodeList(to)))
		}
	}
	return inSync, differences
}

// sameNodes says whether two replica lists have the same brokers, in any order.
func sameNodes(a, b []int32) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
