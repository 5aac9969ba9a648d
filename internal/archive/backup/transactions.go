package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"balsa/internal/archive/lease"
	"balsa/internal/archive/object"
	"balsa/internal/archive/store"
	"balsa/raft"
	"balsa/server/cluster"
)

// If the backup of one partition ends before that of another, a transaction may be committed in one and
// missing in the other. So topics with transactions are restored only to an even round: one that has all
// groups up to the same moment.

// transactionMargin is how long before an even round a transaction shows that others may follow.
const transactionMargin = time.Minute

// WholeTransactions returns the last point up to a given one at which the wanted topics have no partial
// transaction. It fails with ErrIncomplete if that is much earlier, or if a lost lease may have proved a
// later point.
func (r *Reader) WholeTransactions(ctx context.Context, point int64, wanted func(*cluster.Topic) bool) (int64, error) {
	v, err := r.Version(ctx, point)
	if err != nil {
		return 0, err
	}
	even, err := r.lastEven(ctx, point, v.Image)
	if err != nil || even == point {
		return point, err
	}
	found, err := r.hasTransactions(ctx, even-transactionMargin.Milliseconds(), point, func(id raft.GroupID) bool {
		t := v.Image.Topics[id.Topic]
		return t != nil && wanted(t)
	})
	switch {
	case err != nil || !found:
		return point, err
	case even == 0:
		return 0, fmt.Errorf("%w: up to %s some partitions end earlier than others, so transactions would be partial",
			ErrIncomplete, FormatTime(point))
	case len(r.unleased) > 0:
		return 0, fmt.Errorf("%w: the store has lost %s, so nothing proves that transactions are whole at %s. "+
			"They are last whole with --at %s",
			ErrIncomplete, lease.Name(r.unleased[0]), FormatTime(point), FormatTime(even))
	case point-even > staleAge.Milliseconds():
		return 0, fmt.Errorf("%w: some partitions end earlier than others, so transactions would be partial at %s. "+
			"It is last whole with --at %s", ErrIncomplete, FormatTime(point), FormatTime(even))
	}
	return even, nil
}

// lacksObjects reports whether the store has lost an object that a restore to a point needs.
func (r *Reader) lacksObjects(ctx context.Context, point int64, wanted func(*cluster.Topic) bool) (bool, error) {
	p, err := r.Plan(ctx, point, wanted)
	if err != nil {
		return false, err
	}
	p.Losses = nil // those of new topics
	err = p.checkListed(ctx)
	return len(p.Losses) > 0, err
}

// lastEven returns the point if the last round up to it is even. Otherwise it returns the time of the last
// round that is, or 0.
func (r *Reader) lastEven(ctx context.Context, point int64, image *cluster.Image) (int64, error) {
	spans, err := r.confirmedSpans(ctx)
	if err != nil {
		return 0, err
	}
	latest, err := r.Point(ctx, Latest)
	if err != nil || point >= latest && len(spans) > 0 && spans[len(spans)-1].To >= point {
		return point, err
	}
	for at := point; ; {
		round, err := r.newest(ctx, kindEntries, at)
		if errors.Is(err, ErrNoBackup) && at == point {
			return point, nil
		} else if errors.Is(err, ErrNoBackup) {
			return 0, nil
		} else if err != nil {
			return 0, err
		}
		even := r.isConfirmed(round.time) || slices.ContainsFunc(spans, func(s lease.Span) bool {
			return s.From == round.time || round.time <= s.To && s.To <= at
		})
		if !even {
			even, err = r.isEven(ctx, round.time, at, spans, image)
		}
		if even && at != point {
			return round.time, err
		} else if even || err != nil {
			return point, err
		}
		at = round.time - 1
	}
}

// isEven judges a round that may not have been confirmed. A node that is missing in it may have been
// idle, or cut off from the store. Only a confirmation soon after the round tells these apart.
// The restore ends at upTo, which is before the next round.
func (r *Reader) isEven(ctx context.Context, at, upTo int64, spans []lease.Span, image *cluster.Image) (bool, error) {
	confirmedSoon := slices.ContainsFunc(spans, func(s lease.Span) bool { return s.From <= at && at <= s.To })
	neverConfirmed := len(spans) == 0 || at < spans[0].From
	since := at
	if confirmedSoon {
		since = at - (lease.SpanGap + Period).Milliseconds()
	} else if neverConfirmed {
		since = at - staleAge.Milliseconds()
	}
	var last []name // the last objects of each node
	for n, err := range r.backward(ctx, kindEntries, at) {
		if err != nil {
			return false, err
		}
		if n.time < since {
			break
		}
		if !slices.ContainsFunc(last, func(later name) bool { return later.node == n.node && later.time > n.time }) {
			last = append(last, n)
		}
	}
	for node := range image.Brokers {
		wrote := slices.ContainsFunc(last, func(n name) bool { return n.node == node })
		if since != at || wrote {
			continue
		}
		if stopped, err := r.hasStopped(ctx, node, upTo); !stopped || err != nil {
			return false, err
		}
	}
	for _, n := range last {
		var table entriesTable
		if _, _, err := r.table(ctx, n, &table); err != nil && !store.IsLoss(err) { // the replay reports a loss
			return false, err
		}
		if missedRound := n.time < at && len(table.sections) > 0; table.hasBehind() || missedRound {
			return false, nil
		}
	}
	return true, nil
}

// hasStopped reports whether a node has stopped cleanly, and its part of the backup is complete at a time.
// That is so if it has stored only empty rounds after that time, and no group is behind at its end.
// A node that stops writes two rounds, a millisecond apart.
func (r *Reader) hasStopped(ctx context.Context, node raft.NodeID, at int64) (bool, error) {
	head := r.heads[node]
	if head == nil || !r.released[node] {
		return false, nil
	}
	list := parseNames(head.Objects)
	if _, broken := brokenAfter(list, at); broken {
		return false, nil
	}
	for _, n := range list {
		if n.kind == kindSnapshots && n.time > at {
			return false, nil
		}
		if n.kind != kindEntries || n.time <= at && n.time < head.Last-1 {
			continue
		}
		var table entriesTable
		if _, _, err := r.table(ctx, n, &table); err != nil && !store.IsLoss(err) { // the replay reports a loss
			return false, err
		}
		if table.hasBehind() || n.time > at && len(table.sections) > 0 {
			return false, nil
		}
	}
	return true, nil
}

// hasBehind reports whether a round names a group whose backup is behind.
func (t *entriesTable) hasBehind() bool {
	return slices.ContainsFunc(t.sections, func(s section) bool { return len(s.chunks) == 0 })
}

// hasTransactions reports whether the rounds between two times have a transactional batch of a wanted group.
func (r *Reader) hasTransactions(ctx context.Context, from, to int64, wanted func(raft.GroupID) bool) (bool, error) {
	for n, err := range r.backward(ctx, kindEntries, to) {
		if err != nil || n.time < from {
			return false, err
		}
		if found, err := r.hasTransaction(ctx, n, wanted); found || err != nil && !store.IsLoss(err) {
			return found, err
		}
	}
	return false, nil
}

func (r *Reader) hasTransaction(ctx context.Context, n name, wanted func(raft.GroupID) bool) (bool, error) {
	body, _, err := r.store.Get(ctx, r.timeline.path(n), 0, store.ToEnd)
	if err != nil {
		return false, err
	}
	defer func() { _ = body.Close() }()
	var table entriesTable
	if _, _, err := object.ReadTable(body, &table); err != nil {
		return false, err
	}
	chunks := &object.Scanner{Body: body}
	for _, section := range table.sections {
		for i := range section.chunks {
			entries, err := chunks.Next(&section.chunks[i])
			if err != nil {
				return false, err
			}
			for h := range entries.All() {
				if !h.IsInternal() && h.IsTransactional() && wanted(section.id) {
					return true, nil
				}
			}
		}
	}
	return false, nil
}
