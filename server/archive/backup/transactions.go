package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"balsa/raft"
	"balsa/server/archive/lease"
	"balsa/server/archive/object"
	"balsa/server/metadata"
	"balsa/server/platform/store"
)

// If the backup of one partition ends before that of another, a transaction may be committed in one and
// missing in the other. So topics with transactions are restored only to an even round; see even.go.

// transactionMargin is how long before an even round a transaction shows that others may follow.
const transactionMargin = time.Minute

// WholeTransactions returns the last point up to a given one at which the wanted topics have no partial
// transaction. It fails with ErrIncomplete if that is much earlier, or if the store may have lost the
// proof of the given point.
func (r *Reader) WholeTransactions(ctx context.Context, point int64, wanted func(*metadata.Topic) bool) (int64, error) {
	v, err := r.Version(ctx, point)
	if err != nil {
		return 0, err
	}
	even, err := r.lastEven(ctx, point, v.Image)
	if err != nil || even == point {
		return point, err
	}
	found, err := r.hasTransactions(ctx, even-transactionMargin.Milliseconds(), point, func(id raft.GroupID) bool {
		t := v.Image.TopicByID(id.Topic)
		return t != nil && wanted(t)
	})
	switch {
	case err != nil || !found:
		return point, err
	case even == 0:
		return 0, fmt.Errorf("%w: up to %s some partitions end earlier than others, so transactions would be partial",
			ErrIncomplete, FormatTime(point))
	case point-even > staleAge.Milliseconds():
		return 0, fmt.Errorf("%w: some partitions end earlier than others, so transactions would be partial at %s. "+
			"It is last whole with --at %s", ErrIncomplete, FormatTime(point), FormatTime(even))
	}
	if doubt, err := r.lostProof(ctx, point, v.Image); err != nil {
		return 0, err
	} else if doubt != "" {
		return 0, fmt.Errorf("%w: %s, so nothing proves that transactions are whole at %s. "+
			"They are last whole with --at %s", ErrIncomplete, doubt, FormatTime(point), FormatTime(even))
	}
	return r.goBack(ctx, point, even, wanted)
}

// lostProof returns the reason why the store may have lost the confirmation of a point, or "". The cluster
// may have reported that point, so a restore must not end before it unasked.
func (r *Reader) lostProof(ctx context.Context, point int64, image *metadata.Image) (string, error) {
	if r.mayBeConfirmed(point) {
		return "the leases do not say which rounds were confirmed then", nil
	}
	for _, node := range slices.Sorted(maps.Keys(image.Brokers)) {
		if _, hasLease := r.released[node]; hasLease || len(r.released) == 0 {
			continue
		}
		// A node that has never reached the store has neither a lease nor a round.
		if last, err := r.lastRound(ctx, node, Latest); last > 0 || err != nil {
			return "the store has lost " + lease.Name(int32(node)), err
		}
	}
	return "", nil
}

// goBack returns the earlier of two points. But if the store has lost an object that the later one needs,
// it returns that, so that the restore names the loss.
func (r *Reader) goBack(ctx context.Context, point, earlier int64, wanted func(*metadata.Topic) bool) (int64, error) {
	p, err := r.Plan(ctx, point, wanted)
	if err != nil {
		return 0, err
	}
	p.Losses = nil // those of new topics
	if err := p.checkListed(ctx); err != nil || len(p.Losses) > 0 {
		return point, err
	}
	return earlier, nil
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
