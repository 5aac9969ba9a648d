package cache

import (
	"context"
	"fmt"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
)

// OffsetForTime implements replica.Archive.
func (c *Cache) OffsetForTime(
	ctx context.Context, s *replica.Search, ts int64,
) (found log.TimestampedOffset, ok bool, err error) {
	segments := segmentsOf(s)
	for i := 0; i < len(segments) && !ok && err == nil; i++ {
		err = c.records(ctx, s, &segments[i], func(newest int64) bool { return !ok && newest >= ts }, func(r log.TimestampedOffset) {
			found, ok = r, true
		})
	}
	return found, ok, err
}

// MaxTimestamp implements replica.Archive.
func (c *Cache) MaxTimestamp(
	ctx context.Context, s *replica.Search, ts int64,
) (found log.TimestampedOffset, ok bool, err error) {
	// A segment that the search has only a part of may have its newest record outside. The others
	// give a lower bound, so that only the one with the newest record is read.
	segments := segmentsOf(s)
	for i := range segments {
		if segments[i].Base >= s.From && segments[i].Next <= s.Limit {
			ts = max(ts, segments[i].MaxTimestamp)
		}
	}
	ts = max(ts, 0)
	for i := 0; i < len(segments) && err == nil; i++ {
		err = c.records(ctx, s, &segments[i], func(newest int64) bool { return newest >= ts }, func(r log.TimestampedOffset) {
			found, ok, ts = r, true, r.Timestamp+1
		})
	}
	return found, ok, err
}

func segmentsOf(s *replica.Search) []catalog.Segment {
	segments := s.Catalog.From(s.From)
	for len(segments) > 0 && segments[len(segments)-1].Base >= s.Limit {
		segments = segments[:len(segments)-1]
	}
	return segments
}

// records passes the records of a segment whose timestamps are wanted to visit, in order. It skips
// the segment, its chunks and their batches if their largest timestamp is not wanted.
func (c *Cache) records(
	ctx context.Context, s *replica.Search, segment *catalog.Segment, wanted func(int64) bool,
	visit func(log.TimestampedOffset),
) error {
	if !wanted(segment.MaxTimestamp) {
		return nil
	}
	return c.withSlot(ctx, s.Name, func(progress func(last bool)) error {
		stored := c.stored(&s.Partition, segment)
		table, err := stored.Table(ctx)
		if err != nil {
			return err
		}
		for k := table.Find(s.From); k < len(table.Chunks) && (k == 0 || table.Chunks[k-1].Next < s.Limit); k++ {
			if !wanted(table.Chunks[k].MaxTimestamp) {
				continue
			}
			err := stored.Read(ctx, table.Chunks[k:k+1], nil, func(_ *object.Chunk, entries object.Entries) error {
				if err := scan(s, entries, wanted, visit); err != nil {
					return fmt.Errorf("read %s: %w", stored.Path(), err)
				}
				return nil
			})
			if err != nil {
				return err
			}
			progress(false)
		}
		return nil
	})
}

func scan(s *replica.Search, entries object.Entries, wanted func(int64) bool, visit func(log.TimestampedOffset)) error {
	for h, b := range entries.All() {
		if h.IsInternal() || !wanted(h.MaxTimestamp) {
			continue
		}
		records := b.Records(batch.MaxLen)
		for records.Next() {
			if r := records.Record(); s.From <= r.Offset && r.Offset < s.Limit && wanted(r.Timestamp) {
				visit(log.TimestampedOffset{Timestamp: r.Timestamp, Offset: r.Offset, Epoch: h.Epoch})
			}
		}
		err := records.Err()
		if records.Close(); err != nil {
			return err
		}
	}
	return nil
}
