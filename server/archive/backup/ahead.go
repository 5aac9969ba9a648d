package backup

import (
	"context"
	"errors"
	"fmt"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
)

// These functions look for signs that a node's disk is older than the backup. They are for a node
// whose lease cannot tell, because the store has none. They return "" if there is no sign.

// WrittenAfter looks for an object of a node that is later than a time, in ms since 1970.
func WrittenAfter(ctx context.Context, s store.Store, t Timeline, node raft.NodeID, after int64) (string, error) {
	r, err := newReader(ctx, s, t)
	if err != nil {
		return "", err
	}
	for n, err := range r.backward(ctx, kindEntries, Latest) {
		if err != nil || n.time <= after {
			return "", err
		}
		if n.node == node {
			return fmt.Sprintf("node %d has written to the backup since, at %s", node, FormatTime(n.time)), nil
		}
	}
	return "", nil
}

// aheadRounds is the number of the latest rounds that Ahead reads.
const aheadRounds = 64

// Ahead looks for metadata and records that the cluster does not have. image returns its present
// metadata.
func Ahead(
	ctx context.Context, s store.Store, t Timeline, image func() *metadata.Image, led []replica.Leader,
) (string, error) {
	r, err := newReader(ctx, s, t)
	if err != nil {
		return "", err
	}
	v, err := r.Version(ctx, Latest)
	if errors.Is(err, ErrNoBackup) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	if own := image(); own != nil && v.Image.Version > own.Version {
		return "the backup has later metadata, from " + FormatTime(v.Time), nil
	}
	leaders := map[raft.GroupID]replica.Leader{}
	for _, l := range led {
		leaders[l.ID] = l
	}
	left := aheadRounds
	for n, err := range r.backward(ctx, kindEntries, Latest) {
		var table entriesTable
		if err == nil {
			_, _, err = r.table(ctx, n, &table)
		}
		if err != nil && !store.IsLoss(err) {
			return "", err
		}
		for _, s := range table.sections {
			if l, ok := leaders[s.id]; ok && len(s.chunks) > 0 && l.EndsBefore(ctx, s.chunks[len(s.chunks)-1].Next) {
				return fmt.Sprintf("the backup has later records of %s, from %s", l.Name, FormatTime(n.time)), nil
			}
		}
		if left--; left == 0 {
			break
		}
	}
	return "", nil
}
