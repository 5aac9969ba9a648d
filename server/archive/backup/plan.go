package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"balsa/raft"
	"balsa/server/archive/object"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// Plan names the objects that restore some topics at one point in time.
type Plan struct {
	Point int64 // ms since 1970
	// Asked is the later point that Request.Plan would have taken, but for its partial transactions. It is
	// at most Point if there is none.
	Asked  int64
	Image  *metadata.Image
	Tiered []metadata.TopicID // see Version
	Groups []*Group           // ordered by topic and partition
	// Losses are the objects and entries that the backup should have, and has not. Replay adds to
	// them.
	Losses []error
	// Missing are objects that are gone although the restore does not need them. Replay adds to
	// them.
	Missing []error

	reader   *Reader
	vouchers vouchers // of Replay
	wanted   func(*metadata.Topic) bool
	required []string      // the topics that Image must have
	since    int64         // the time from which all objects are needed
	copyTime int64         // that of the full copy of the metadata, which may be earlier
	listed   map[name]bool // the needed objects that a round or a lease lists
}

// ErrIncomplete means that a backup has lost something.
var ErrIncomplete = errors.New("the backup is not complete")

// Incomplete returns an ErrIncomplete that names the first of Losses; nil if there are none.
func (p *Plan) Incomplete() error {
	if len(p.Losses) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrIncomplete, p.Losses[0].Error())
}

// Group is the backup of a partition or a coordinator shard.
type Group struct {
	ID    raft.GroupID
	Topic *metadata.Topic
	// Snapshot is nil if the backup has nothing of the group.
	Snapshot *Snapshot
	// Catalog has the segments before the snapshot's entries, and State the rest of Snapshot.State.
	Catalog *catalog.Catalog
	State   []byte

	cursor cursor
	seen   int64  // the last time at which the backup had all of it, or got entries
	busyAt []name // the objects of the last round with its entries; after an election, two nodes write them
	behind lag
	young  bool // it was created just before the point, so it may have no snapshot
}

// Name returns a name such as orders-3.
func (g *Group) Name() string { return fmt.Sprintf("%s-%d", g.Topic.Name, g.ID.Partition) }

// SnapshotBytes returns the size of the snapshot's own entries, which follow the segments.
func (g *Group) SnapshotBytes() (bytes int64) {
	add := func(chunks []object.Chunk) {
		for i := range chunks {
			bytes += int64(chunks[i].Bytes)
		}
	}
	add(g.Snapshot.inline)
	for _, e := range g.Snapshot.extents {
		add(e.chunks)
	}
	return bytes
}

// youth is how long a new partition may have no snapshot: it has to elect a leader first.
const youth = 5 * Period

// Plan returns the plan for the topics that are wanted, at a point that Point has returned. The
// coordinator shards are one of the topics.
func (r *Reader) Plan(ctx context.Context, point int64, wanted func(*metadata.Topic) bool) (*Plan, error) {
	now, err := r.Version(ctx, point)
	if err != nil {
		return nil, err
	}
	earlier, err := r.Version(ctx, point-youth.Milliseconds())
	if errors.Is(err, ErrNoBackup) { // the backup itself is young, so its oldest version counts
		earlier, err = r.firstVersion(ctx, point)
	}
	if err != nil {
		return nil, err
	}
	p := &Plan{Point: point, Image: now.Image, Tiered: now.Tiered, reader: r, since: now.Time, listed: map[name]bool{}}
	p.Missing, p.wanted, p.copyTime = slices.Clone(r.missing), wanted, now.copyTime
	for _, t := range now.Image.Topics() {
		for n := 0; n < len(t.Partitions) && wanted(t); n++ {
			_, old := earlier.Image.Partition(t.ID, int32(n))
			p.Groups = append(p.Groups, &Group{ID: raft.GroupID{Topic: t.ID, Partition: int32(n)}, Topic: t, Catalog: new(catalog.Catalog), young: !old})
		}
	}
	slices.SortFunc(p.Groups, func(a, b *Group) int {
		return cmp.Or(cmp.Compare(a.Topic.Name, b.Topic.Name), a.Topic.ID.Compare(b.Topic.ID), cmp.Compare(a.ID.Partition, b.ID.Partition))
	})
	return p, p.findSnapshots(ctx)
}

// require fails with ErrNoBackup unless the plan has topics with these names.
func (p *Plan) require(topics []string) error {
	p.required = topics
	for _, name := range topics {
		if p.Image.Topic(name) == nil {
			return fmt.Errorf("%w of a topic %q at %s", ErrNoBackup, name, FormatTime(p.Point))
		}
	}
	return nil
}

// findSnapshots gives each group its latest snapshot.
func (p *Plan) findSnapshots(ctx context.Context) error {
	groups, missing, old := map[raft.GroupID]*Group{}, len(p.Groups), 0
	for _, g := range p.Groups {
		if groups[g.ID] = g; !g.young {
			old++
		}
	}
	damaged := map[*Group]*Snapshot{} // for groups that have no other
	found := int64(Latest)            // the time of the last snapshot that was taken
	for read := range readAhead(ctx, p.reader.backward(ctx, kindSnapshots, p.Point), aheadObjects, p.snapshots) {
		enough := missing == 0 || old == 0 && read.key.time < p.Point-2*youth.Milliseconds()
		if enough && read.key.time < found-rivalWindow.Milliseconds() {
			break
		}
		if read.err != nil && !p.reader.skipDamaged(read.key, read.err) {
			return read.err
		}
		for _, s := range read.value {
			g := groups[s.ID]
			if g == nil {
				continue
			}
			isDamaged := p.reader.skipDamaged(read.key, s.damage)
			if !g.prefers(&s) {
				continue // the group needs no objects of that time, whether s is damaged or not
			}
			if isDamaged {
				if p.since = min(p.since, read.key.time); !g.young && damaged[g] == nil {
					damaged[g] = &s
				}
				continue
			}
			if g.Snapshot == nil {
				if missing--; !g.young {
					old--
				}
			}
			if err := g.begin(s); err != nil {
				return err
			}
			found, p.since = read.key.time, min(p.since, read.key.time)
		}
	}
	for _, g := range p.Groups {
		if s := damaged[g]; s != nil && g.Snapshot == nil {
			if err := g.begin(*s); err != nil {
				return err
			}
		}
		if g.Snapshot == nil { // the store may have lost it
			p.since = min(p.since, p.Point-2*youth.Milliseconds())
		}
		if g.Snapshot == nil && !g.young {
			p.Losses = append(p.Losses, fmt.Errorf("the backup has nothing of %s up to %s", g.Name(), FormatTime(p.Point)))
		}
	}
	return nil
}

// rivalWindow is how long after the snapshot of its successor a deposed leader may write its own.
// See chain.capture.
const rivalWindow = 2 * youth

// prefers reports whether a snapshot is better than the group's, which is not older. Two leaders
// may have written one at about the same time.
func (g *Group) prefers(s *Snapshot) bool {
	if g.Snapshot == nil {
		return true
	}
	age := g.Snapshot.in.time - s.in.time
	if s.Epoch != g.Snapshot.Epoch {
		return s.Epoch > g.Snapshot.Epoch && age <= rivalWindow.Milliseconds()
	}
	return age == 0 && s.Index > g.Snapshot.Index
}

func (g *Group) begin(s Snapshot) (err error) {
	g.Snapshot, g.State, g.seen = &s, s.State, s.in.time
	if !g.Topic.Internal() {
		if g.Catalog, g.State, err = catalog.Split(s.State); err != nil {
			return fmt.Errorf("snapshot of %s in %s: %w", g.Name(), s.in.base(), err)
		}
	}
	return nil
}

// retryWindow is the time in which a leader replaces a snapshot whose upload has failed.
const retryWindow = 2 * time.Minute

// snapshots returns the snapshots in an object. A failed upload may leave one that is damaged, so
// the chunks of recent ones are checked before a plan relies on them.
func (p *Plan) snapshots(ctx context.Context, n name) ([]Snapshot, error) {
	path := p.reader.timeline.path(n)
	body, size, err := p.reader.store.Get(ctx, path, 0, store.ToEnd)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	var table snapshotsTable
	_, pos, err := object.ReadTable(body, &table)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	chunks, recent := &object.Scanner{Body: body}, p.Point-n.time <= retryWindow.Milliseconds()
	for i := range table.snapshots {
		s := &table.snapshots[i]
		s.in, s.pos = n, pos
		pos += sizeOf(s.inline)
		for k := 0; k < len(s.inline) && recent; k++ {
			if _, err := chunks.Next(&s.inline[k]); store.IsLoss(err) {
				s.damage = fmt.Errorf("read %s: %w", path, err)
			} else if err != nil {
				return nil, err
			}
		}
	}
	if pos != size {
		return nil, fmt.Errorf("%w: %s has %d bytes, want %d", store.ErrDamaged, path, size, pos)
	}
	return table.snapshots, nil
}

// FormatTime formats a time in ms since 1970 as `--at` takes it.
func FormatTime(ms int64) string {
	return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.999Z")
}
