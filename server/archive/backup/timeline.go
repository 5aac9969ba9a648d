package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"balsa/raft"
	"balsa/server/archive/lease"
	"balsa/server/platform/store"
)

// Timeline is one history of a cluster. A promotion abandons it and begins the next, whose backup
// has its own folder and its own snapshots. A time belongs to the last timeline that had begun.
type Timeline struct {
	Number int
	Began  int64 // ms since 1970; 0 for the first
}

// TimelineOf returns the present timeline of an archive.
func TimelineOf(c lease.Claim) Timeline { return Timeline{c.Timeline(), c.Promotion.Began} }

const timelineFormat = "timeline-%d-%d"

func (t Timeline) folder() string {
	if t.Number <= 1 {
		return Root
	}
	return Root + "/" + fmt.Sprintf(timelineFormat, t.Number, t.Began)
}

func (t Timeline) hour(hour string) string { return t.folder() + "/" + hour }

func (t Timeline) path(n name) string { return t.hour(hourOf(n.time)) + "/" + n.base() }

// listTimelines returns the first timeline, the present one and all that have a folder, in order.
func listTimelines(ctx context.Context, s store.Store, present Timeline) ([]Timeline, error) {
	folders, err := s.List(ctx, Root)
	timelines := []Timeline{{Number: 1}, present}
	for _, folder := range folders {
		var t Timeline
		_, err := fmt.Sscanf(folder, timelineFormat, &t.Number, &t.Began)
		if err == nil && t.folder() == Root+"/"+strings.TrimSuffix(folder, "/") {
			timelines = append(timelines, t)
		}
	}
	slices.SortFunc(timelines, func(a, b Timeline) int {
		return cmp.Or(cmp.Compare(a.Number, b.Number), cmp.Compare(a.Began, b.Began))
	})
	return slices.Compact(timelines), err
}

func timelineAt(timelines []Timeline, at int64) Timeline {
	for _, t := range slices.Backward(timelines) {
		if t.Began <= at {
			return t
		}
	}
	return timelines[0]
}

// Timeline returns the timeline that the reader reads.
func (r *Reader) Timeline() Timeline { return r.timeline }

// Timelines returns all timelines of the archive, the present one last. Earlier ones may have
// expired.
func (r *Reader) Timelines() []Timeline { return r.timelines }

func (r *Reader) nextTimeline() (Timeline, bool) {
	if i := slices.Index(r.timelines, r.timeline); i >= 0 && i+1 < len(r.timelines) {
		return r.timelines[i+1], true
	}
	return Timeline{}, false
}

// EarlierHint returns a sentence for the end of an error: how to reach the timeline before the
// reader's. It is empty in the first timeline.
func (r *Reader) EarlierHint() string {
	if r.timeline.Number <= 1 {
		return ""
	}
	return fmt.Sprintf(". This is timeline %d; --at %s takes the history that its promotion abandoned",
		r.timeline.Number, FormatTime(r.timeline.Began-1))
}

// archive is the part of an archive that is not encrypted.
type archive struct {
	claim   lease.Claim // zero if neither its object nor a lease is left
	leases  []*lease.Lease
	missing []error
}

var errNoClaim = errors.New("the store has lost " + lease.ClaimName)

func readArchive(ctx context.Context, s *store.Opened) (a archive, err error) {
	var lost bool
	if a.claim, lost, err = lease.ReadOrRecoverClaim(ctx, s); errors.Is(err, store.ErrNotFound) {
		s.Anchor("") // the objects of the backup are all that a reader needs
		lost, err = true, nil
	}
	if err != nil {
		return a, err
	}
	if lost {
		a.missing = append(a.missing, errNoClaim)
	}
	var nodes []int32
	a.leases, nodes, err = lease.ReadAll(ctx, s)
	for _, node := range nodes {
		a.missing = append(a.missing,
			fmt.Errorf("the store has lost %s, so nothing proves that it has the node's last rounds", lease.Name(node)))
	}
	return a, err
}

// headsIn returns the ends of the backups of the nodes that write to a timeline.
func headsIn(leases []*lease.Lease, t Timeline) map[raft.NodeID]*lease.Progress {
	heads := map[raft.NodeID]*lease.Progress{}
	for _, l := range leases {
		if l.Backup != nil && TimelineOf(l.Claim) == t {
			heads[raft.NodeID(l.Node)] = l.Backup
		}
	}
	return heads
}

// abandonedBetween returns the spans that were confirmed between the beginnings of two timelines.
func abandonedBetween(leases []*lease.Lease, from, to int64) (spans []lease.Span) {
	for _, l := range leases {
		if l.Backup == nil {
			continue
		}
		for _, s := range l.Backup.Abandoned {
			if from <= s.From && s.From < to {
				s.To = min(s.To, to-1)
				spans = append(spans, s)
			}
		}
	}
	return spans
}
