package backup

import (
	"cmp"
	"context"
	"slices"
	"time"

	"balsa/server/archive/lease"
)

// Gap is a time for which no node has confirmed the backup: the cluster was stopped, or some of it
// could not write. A restore to a time in it may lack the records since From.
type Gap struct {
	From int64 // the last confirmed point before, in ms since 1970
	To   int64 // the next one; Latest if there is none
}

// confirmDelay is how long a point may take to be confirmed, and to appear in a lease.
const confirmDelay = 5 * Period

// confirmedSpans returns the spans that any node has confirmed, in order. There are none if a
// release without leases has gone on.
func (r *Reader) confirmedSpans(ctx context.Context) (spans []lease.Span, err error) {
	all := r.notedSpans()
	var last int64
	for _, head := range r.heads {
		last = max(last, head.Last)
	}
	if len(all) == 0 {
		return nil, nil
	}
	n, err := r.newest(ctx, kindEntries, Latest)
	if err != nil || len(r.abandoned) == 0 && n.time > last+clockSlack.Milliseconds() {
		return nil, err
	}
	slices.SortFunc(all, func(a, b lease.Span) int { return cmp.Compare(a.From, b.From) })
	for _, s := range all {
		switch k := len(spans) - 1; {
		case s.To > time.Now().Add(clockSlack).UnixMilli(): // by a clock that was ahead
		case k >= 0 && s.From <= spans[k].To+lease.SpanGap.Milliseconds():
			spans[k].To = max(spans[k].To, s.To)
		default:
			spans = append(spans, lease.Span{From: s.From, To: s.To})
		}
	}
	return spans, nil
}

// notedSpans returns the spans as the leases have them.
func (r *Reader) notedSpans() []lease.Span {
	all := slices.Clone(r.abandoned)
	for _, head := range r.heads {
		all = append(all, head.Confirmed...)
	}
	return all
}

// isConfirmed reports whether some node is known to have confirmed a point between two times.
func (r *Reader) isConfirmed(from, to int64) bool {
	return slices.ContainsFunc(r.notedSpans(), func(s lease.Span) bool {
		last := s.From // the span's last known point up to then
		if s.To <= to {
			last = s.To
		} else if s.Each {
			last = to - (to-s.From)%Period.Milliseconds()
		}
		return s.From <= to && from <= last
	})
}

// mayBeConfirmed reports whether a time is in a span that does not say which of its rounds were confirmed.
func (r *Reader) mayBeConfirmed(at int64) bool {
	return slices.ContainsFunc(r.notedSpans(), func(s lease.Span) bool { return !s.Each && s.From <= at && at <= s.To })
}

// Gaps returns the gaps after the first confirmed point. The last one has no end.
func (r *Reader) Gaps(ctx context.Context) (gaps []Gap, err error) {
	spans, err := r.confirmedSpans(ctx)
	for i, s := range spans {
		if gaps = append(gaps, Gap{s.To, Latest}); i > 0 {
			gaps[i-1].To = s.From
		}
	}
	return gaps, err
}

// GapAt returns the gap that a time falls into, if there is one.
func (r *Reader) GapAt(ctx context.Context, at int64) (_ Gap, ok bool, err error) {
	gaps, err := r.Gaps(ctx)
	for _, g := range gaps {
		begins := Period
		if g.To == Latest {
			begins = confirmDelay
		}
		if g.From+begins.Milliseconds() <= at && at < g.To {
			return g, true, nil
		}
	}
	return Gap{}, false, err
}

// Gap is Reader.GapAt for the time that was asked for, which may be Latest.
func (p *Plan) Gap(ctx context.Context, at int64) (Gap, bool, error) {
	if at == Latest {
		at = p.Point
	}
	return p.reader.GapAt(ctx, at)
}

// confirmed returns the last time that a node has confirmed, if the plan has the end of the backup.
// Otherwise it returns 0.
func (p *Plan) confirmed(ctx context.Context) (int64, error) {
	if latest, err := p.isLatest(ctx); !latest {
		return 0, err
	}
	spans, err := p.reader.confirmedSpans(ctx)
	if len(spans) == 0 {
		return 0, err
	}
	return spans[len(spans)-1].To, nil
}

// Reach returns, after Replay, the time up to which the backup has all groups, in ms since 1970. An
// idle cluster writes no rounds, so for the latest point it may be later than the point.
func (p *Plan) Reach(ctx context.Context) (int64, error) {
	if confirmed, err := p.confirmed(ctx); confirmed > 0 || err != nil {
		return confirmed, err
	}
	if gap, ok, err := p.Gap(ctx, p.Point); ok || err != nil {
		return gap.From, err
	}
	_, since, err := p.Late(ctx)
	return since, err
}
