package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/archive/lease"
	"balsa/server/archive/object"
	"balsa/server/platform/store"
)

// ErrNoBackup means that the store has no backup, or none for the time that was asked for.
var ErrNoBackup = errors.New("no backup")

// Latest is the time with which a Reader takes the newest point.
const Latest = math.MaxInt64

// Reader reads one timeline of a backup. It lists each folder once, so it does not see later
// objects. It changes nothing in the store, and is not safe for concurrent use.
type Reader struct {
	store    store.Store
	timeline Timeline
	hours    []string          // the folders, oldest first
	listed   map[string][]name // by hour
	// damaged are the objects that could not be read. A failed upload may leave one in some stores,
	// so it is a loss only if a later round lists it.
	damaged map[name]error
	cached  []*series // the last used last

	// Set by NewReader.
	timelines []Timeline
	heads     map[raft.NodeID]*lease.Progress // the ends of the nodes' backups, from their leases
	released  map[raft.NodeID]bool            // lease.Lease.Released for each lease, of any timeline
	abandoned []lease.Span                    // confirmed in this timeline by nodes that have gone on to a later one
	isOn      bool                            // the cluster has the setting backup
	missing   []error                         // see Plan.Missing
}

// NewReader returns a reader of the timeline that a time falls into; see Timeline. It checks that
// the store's key is the archive's. An archive that has lost its claim can still be read.
func NewReader(ctx context.Context, s *store.Opened, at int64) (*Reader, error) {
	// The leases come before all listings, so each object that they name was there by then.
	found, err := readArchive(ctx, RetryingOpened(s))
	if err != nil {
		return nil, err
	}
	timelines, err := listTimelines(ctx, retrying{s}, TimelineOf(found.claim))
	if err != nil {
		return nil, err
	}
	r, err := newReader(ctx, retrying{s}, timelineAt(timelines, at))
	r.timelines, r.heads, r.missing = timelines, headsIn(found.leases, r.timeline), found.missing
	r.released = map[raft.NodeID]bool{}
	for _, l := range found.leases {
		r.released[raft.NodeID(l.Node)] = l.Released
	}
	if next, ok := r.nextTimeline(); ok {
		r.abandoned = abandonedBetween(found.leases, r.timeline.Began, next.Began)
	}
	r.isOn = lease.BackupIsOn(found.leases)
	return r, err
}

// newReader repeats no request, and knows no leases. After an error it returns a reader of nothing.
func newReader(ctx context.Context, s store.Store, timeline Timeline) (*Reader, error) {
	r := &Reader{store: s, timeline: timeline, listed: map[string][]name{}, damaged: map[name]error{}}
	folders, err := r.store.List(ctx, timeline.folder())
	if err != nil {
		return r, err
	}
	for _, folder := range folders {
		hour := strings.TrimSuffix(folder, "/")
		if _, err := time.Parse(hourLayout, hour); err == nil {
			r.hours = append(r.hours, hour)
		}
	}
	return r, nil
}

func (r *Reader) list(ctx context.Context, hour string) ([]name, error) {
	if names, ok := r.listed[hour]; ok || !slices.Contains(r.hours, hour) {
		return names, nil
	}
	err := r.listAll(ctx, []string{hour})
	return r.listed[hour], err
}

// listAll lists those hours at once that are not listed yet.
func (r *Reader) listAll(ctx context.Context, hours []string) error {
	hours = slices.DeleteFunc(slices.Clone(hours), func(hour string) bool { _, ok := r.listed[hour]; return ok })
	list := func(ctx context.Context, hour string) ([]string, error) {
		return r.store.List(ctx, r.timeline.hour(hour))
	}
	for read := range readAhead(ctx, each(hours), aheadObjects, list) {
		if read.err != nil {
			return read.err
		}
		r.listed[read.key] = parseNames(read.value)
	}
	return nil
}

// backward iterates over the objects of a kind up to a time, the newest first. An error ends it.
func (r *Reader) backward(ctx context.Context, k kind, to int64) iter.Seq2[name, error] {
	return func(yield func(name, error) bool) {
		ahead := 1 // hours; it doubles, because most searches end in the first
		for i, hour := range slices.Backward(r.hours) {
			if to != Latest && hour > hourOf(to) {
				continue
			}
			if _, ok := r.listed[hour]; !ok {
				if err := r.listAll(ctx, r.hours[max(i+1-ahead, 0):i+1]); err != nil {
					yield(name{}, err)
					return
				}
				ahead = min(2*ahead, aheadObjects)
			}
			for _, n := range slices.Backward(r.listed[hour]) {
				if n.kind == k && n.time <= to && !yield(n, nil) {
					return
				}
			}
		}
	}
}

// newest returns the last object of a kind up to a time. The error may be ErrNoBackup.
func (r *Reader) newest(ctx context.Context, k kind, to int64) (name, error) {
	for n, err := range r.backward(ctx, k, to) {
		return n, err
	}
	return name{}, ErrNoBackup
}

// beforeNext returns the last time before the next entries or snapshots after a time. If there are none, it
// returns that time.
func (r *Reader) beforeNext(ctx context.Context, at int64) (int64, error) {
	next, err := r.oldest(ctx, at+1, func(n name) bool { return n.kind == kindEntries || n.kind == kindSnapshots })
	if errors.Is(err, ErrNoBackup) {
		return at, nil
	}
	return next.time - 1, err
}

// Point returns the time of the last complete round up to a time, in ms since 1970. A round is
// complete if the cluster lived to write a later one. Rounds that the store has lost count too, so
// that a plan names the loss and does not end earlier in silence.
func (r *Reader) Point(ctx context.Context, at int64) (int64, error) {
	last, err := r.newest(ctx, kindEntries, Latest)
	if err != nil {
		return 0, err
	}
	for _, head := range r.heads {
		for _, n := range parseNames(head.Objects) {
			if n.kind == kindEntries && n.time > last.time {
				last = n
			}
		}
	}
	limit, point := min(at, last.time-1), int64(-1)
	for _, k := range []kind{kindEntries, kindSnapshots, kindMetadata} {
		n, err := r.newest(ctx, k, limit)
		if err != nil && (k == kindMetadata || !errors.Is(err, ErrNoBackup)) {
			return 0, err
		}
		point = max(point, n.time)
	}
	lists, err := r.listsAfter(ctx, limit)
	for _, list := range lists {
		if _, broken := brokenAfter(list, limit); broken {
			return limit, err
		}
		for _, n := range list {
			if n.time <= limit {
				point = max(point, n.time)
			}
		}
	}
	return point, err
}

// oldest returns the first object from a time on that matches. The error may be ErrNoBackup.
func (r *Reader) oldest(ctx context.Context, from int64, matches func(name) bool) (name, error) {
	for _, hour := range r.hours {
		if hour < hourOf(from) {
			continue
		}
		names, err := r.list(ctx, hour)
		if err != nil {
			return name{}, err
		}
		if i := slices.IndexFunc(names, func(n name) bool { return n.time >= from && matches(n) }); i >= 0 {
			return names[i], nil
		}
	}
	return name{}, ErrNoBackup
}

// skipDamaged reports whether err says that an object is damaged or gone, and notes that.
func (r *Reader) skipDamaged(n name, err error) bool {
	if store.IsLoss(err) {
		r.damaged[n] = err
	}
	return store.IsLoss(err)
}

// table reads the table at the start of an object, and returns its size and the object's.
func (r *Reader) table(ctx context.Context, n name, table wire.Message) (size, whole int64, err error) {
	body, whole, err := r.store.Get(ctx, r.timeline.path(n), 0, store.ToEnd)
	if err != nil {
		return 0, 0, err
	}
	defer func() { _ = body.Close() }()
	if _, size, err = object.ReadTable(body, table); err != nil {
		return 0, 0, fmt.Errorf("read %s: %w", r.timeline.path(n), err)
	}
	return size, whole, nil
}
