package partition

import (
	"context"
	"time"

	"balsa/log"
	"balsa/server/partition/replica"
)

// lookupTimeout bounds a lookup by time in the archive. It is less than the 30 s that clients wait
// for a response.
const lookupTimeout = 10 * time.Second

// offsetForTime returns the first record between two offsets whose timestamp is at least ts.
func (p *Partition) offsetForTime(ts int64, from, limit log.Offset) (log.TimestampedOffset, bool, error) {
	local, ok, err := p.plog.OffsetForTime(ts, from, limit)
	return p.lookUpArchive(
		from, limit, local, ok, err,
		func(ctx context.Context, s *replica.Search) (log.TimestampedOffset, bool, error) {
			return p.archive.OffsetForTime(ctx, s, ts)
		},
	)
}

// maxTimestamp returns the first record between two offsets that has the largest timestamp.
func (p *Partition) maxTimestamp(from, limit log.Offset) (log.TimestampedOffset, bool, error) {
	local, ok, err := p.plog.MaxTimestamp(from, limit)
	return p.lookUpArchive(
		from, limit, local, ok, err,
		func(ctx context.Context, s *replica.Search) (log.TimestampedOffset, bool, error) {
			return p.archive.MaxTimestamp(ctx, s, local.Timestamp)
		},
	)
}

// lookUpArchive completes a lookup in the local log. A record that search finds before that log
// wins. The local lookup comes first, so that records whose files are deleted meanwhile are not
// missed.
func (p *Partition) lookUpArchive(from, limit log.Offset, local log.TimestampedOffset, ok bool, err error,
	search func(context.Context, *replica.Search) (log.TimestampedOffset, bool, error),
) (log.TimestampedOffset, bool, error) {
	limit = min(limit, p.plog.FirstOffset())
	if err != nil || from >= limit || from >= p.archived().End() {
		return local, ok, err
	}
	if p.archive == nil {
		return local, false, errNoArchive
	}
	ctx, cancel := context.WithTimeout(p.life, lookupTimeout)
	defer cancel()
	if older, found, err := search(
		ctx, &replica.Search{Partition: p.inArchive(), From: from, Limit: limit},
	); found ||
		err != nil {
		return older, found, err
	}
	return local, ok, nil
}
