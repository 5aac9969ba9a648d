package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"balsa/raft"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// ErrNoInventory means that a node's inventory is gone or damaged.
var ErrNoInventory = errors.New("the store has lost the inventory")

// InventoryCheck compares the segments in a store with the inventories. It changes nothing in the
// store.
type InventoryCheck struct {
	Store store.Store
	// Writers are the nodes that are known to keep an inventory.
	Writers []raft.NodeID
	// Topics are the names of the topics to check; none: all.
	Topics []string
	// Backup has the topics in the backup; nil if there is no backup. They count if there is no
	// inventory.
	Backup []InventoryTopic
	// Skip says of a segment's object that only its table is to be read.
	Skip func(path string) bool
	// Progress counts the bytes that were read.
	Progress *atomic.Int64
}

// InventoryResult is the outcome of an InventoryCheck.
type InventoryResult struct {
	// Known are the names of all topics in the inventory. Inventory is false if there is none.
	Known     []string
	Inventory bool
	// Topics and Partitions count those that have segments.
	Topics, Partitions, Segments int64
	Losses                       []error
	// Unproven says what may be missing without a trace.
	Unproven []string
}

// checkedPartition is the check of one partition.
type checkedPartition struct {
	id       raft.GroupID
	name     string
	expected archivedRange // zero if no inventory has the partition
	segments []listedSegment
}

const (
	// checkConcurrency bounds the requests at once.
	checkConcurrency = 16
	// checkAttempts bounds how often a partition is checked whose inventory changes meanwhile.
	checkAttempts = 5
)

// Run checks the segments. A cluster may go on meanwhile, so before Run reports a loss it reads the
// inventories again.
func (c *InventoryCheck) Run(ctx context.Context) (*InventoryResult, error) {
	v, err := joinInventories(ctx, c.Store, c.Writers)
	if err != nil {
		return nil, err
	}
	all, err := c.partitions(ctx, v)
	if err != nil {
		return nil, err
	}
	for attempt, due := 1, all; len(due) > 0 && attempt <= checkAttempts; attempt++ {
		for _, p := range due {
			p.expected = v.ranges[p.id]
		}
		if err := c.read(ctx, due); err != nil {
			return nil, err
		}
		due = slices.DeleteFunc(slices.Clone(due), func(p *checkedPartition) bool { return len(p.losses()) == 0 })
		if len(due) == 0 && len(v.losses) == 0 {
			break
		}
		if v, err = joinInventories(ctx, c.Store, c.Writers); err != nil {
			return nil, err
		}
		due = slices.DeleteFunc(due, func(p *checkedPartition) bool { return v.ranges[p.id] == p.expected })
	}
	return c.result(v, all), nil
}

func (c *InventoryCheck) partitions(ctx context.Context, v *clusterInventory) (all []*checkedPartition, err error) {
	topics := c.Backup
	if v.newest != nil {
		topics = v.newest.topics
	} else if topics == nil {
		topics, err = v.listTopics(ctx, c.Store)
	}
	for _, t := range topics {
		if len(c.Topics) > 0 && t.Name != "" && !slices.Contains(c.Topics, t.Name) {
			continue
		}
		hasFolder := slices.Contains(v.folders, catalog.TopicFolder(t.ID)[len(catalog.Root)+1:]+"/")
		for n := range t.Partitions {
			p := &checkedPartition{id: raft.GroupID{Topic: t.ID, Partition: n}, name: fmt.Sprintf("%s-%d", t.Name, n)}
			if t.Name == "" {
				p.name = string(catalog.FolderOf(t.ID, n))
			}
			if a := v.ranges[p.id]; hasFolder || a.from < a.to {
				all = append(all, p)
			}
		}
	}
	return all, err
}

// read lists the segments of some partitions, and reads those that it does not know yet.
func (c *InventoryCheck) read(ctx context.Context, partitions []*checkedPartition) error {
	lists, listing := errgroup.WithContext(ctx)
	lists.SetLimit(checkConcurrency)
	for _, p := range partitions {
		lists.Go(func() error { return p.list(listing, c.Store) })
	}
	if err := lists.Wait(); err != nil {
		return err
	}
	reads, reading := errgroup.WithContext(ctx)
	reads.SetLimit(checkConcurrency)
	for _, p := range partitions {
		for i := range p.segments {
			if s := &p.segments[i]; s.next == 0 && s.err == nil {
				reads.Go(func() error { return c.readSegment(reading, p.folder(), s) })
			}
		}
	}
	return reads.Wait()
}

func (p *checkedPartition) folder() catalog.Folder {
	return catalog.FolderOf(p.id.Topic, p.id.Partition)
}

// list leaves out the segments that retention has released.
func (p *checkedPartition) list(ctx context.Context, s store.Store) error {
	names, err := s.List(ctx, string(p.folder()))
	before := map[catalog.Object]listedSegment{}
	for _, f := range p.segments {
		before[f.Object] = f
	}
	p.segments = nil
	for _, name := range names {
		if o, ok := catalog.ParseObject(name); ok && name == o.Name() && o.Base >= p.expected.from {
			p.segments = append(p.segments, listedSegment{Object: o, next: before[o].next, err: before[o].err})
		}
	}
	return err
}

func (c *InventoryCheck) readSegment(ctx context.Context, folder catalog.Folder, f *listedSegment) error {
	stored := object.Stored{Store: c.Store, Folder: folder, Segment: &catalog.Segment{Object: f.Object}}
	table, err := readTable(ctx, c.Store, stored.Path())
	if err == nil {
		f.next = table.Chunks[len(table.Chunks)-1].Next
	}
	if err == nil && !c.Skip(stored.Path()) {
		err = stored.Read(ctx, table.Chunks, nil, func(chunk *object.Chunk, _ object.Entries) error {
			c.Progress.Add(int64(chunk.Bytes))
			return nil
		})
	}
	if store.IsLoss(err) {
		f.err, err = err, nil
	}
	return err
}

// losses returns the holes in the range that the inventory promises, and the damaged segments
// beyond it. A damaged object within the range may be the remnant of an upload, so it counts only
// with a hole.
func (p *checkedPartition) losses() (losses []error) {
	a := &p.expected
	damage := func(from, to int64) (errs []error) {
		for _, s := range p.segments {
			if errors.Is(s.err, store.ErrDamaged) && int64(s.Base) >= from && (to < 0 || int64(s.Base) < to) {
				errs = append(errs, s.err)
			}
		}
		return errs
	}
	for _, h := range holes(a.from, a.to, p.segments) {
		cause := cmp.Or(append(damage(int64(h.from), int64(h.to)),
			fmt.Errorf("%w in %s", store.ErrNotFound, p.folder()))...)
		losses = append(losses, p.lacks(h, cause))
	}
	if len(losses) == 0 && a.from < a.to && !hasOwn(a, p.segments) {
		cause := cmp.Or(append(damage(int64(a.from), int64(a.to)),
			fmt.Errorf("%w in %s", store.ErrNotFound, p.folder()))...)
		losses = append(losses, fmt.Errorf("the archive lacks a segment of %s, "+
			"and has only another upload of its records: %w", p.name, cause))
	}
	for _, err := range damage(int64(a.to), -1) {
		losses = append(losses, fmt.Errorf("a segment of %s is damaged: %w", p.name, err))
	}
	return losses
}

func (p *checkedPartition) lacks(h hole, cause error) error {
	return fmt.Errorf("the archive lacks the offsets %d to %d of %s: %w", h.from, h.to-1, p.name, cause)
}

// gaps returns the holes between the segments that no inventory describes.
func (p *checkedPartition) gaps() []hole {
	// Retention deletes the oldest first, so the segments before one that has vanished do not
	// count.
	segments := p.segments
	for i, s := range p.segments {
		if s.Base < p.expected.to || errors.Is(s.err, store.ErrNotFound) {
			segments = p.segments[i+1:]
		}
	}
	if len(segments) == 0 || slices.ContainsFunc(segments, func(s listedSegment) bool { return s.err != nil }) {
		return nil // losses names the damage
	}
	return holes(segments[0].Base, segments[len(segments)-1].Base+1, segments)
}

func (c *InventoryCheck) result(v *clusterInventory, all []*checkedPartition) *InventoryResult {
	r, exists := &InventoryResult{Losses: v.losses, Inventory: v.newest != nil}, map[[16]byte]bool{}
	if r.Inventory {
		for _, t := range v.newest.topics {
			r.Known, exists[t.ID] = append(r.Known, t.Name), true
		}
	} else if len(v.losses) == 0 && (len(all) > 0 || c.Backup == nil) {
		r.Unproven = append(r.Unproven, "the archive has no inventory: "+
			"the first or the last segments of a partition may be missing")
	}
	for _, node := range v.silent {
		r.Unproven = append(r.Unproven, fmt.Sprintf("node %d has written no inventory: "+
			"the last segments of its partitions may be missing", node))
	}
	topics := map[[16]byte]bool{}
	for _, p := range all {
		if r.Inventory && !exists[p.id.Topic] { // it was deleted during the check
			continue
		}
		r.Losses = append(r.Losses, p.losses()...)
		for _, h := range p.gaps() {
			// A backup keeps released segments, and the log start offset may have jumped behind
			// them.
			if c.Backup == nil {
				r.Losses = append(r.Losses, p.lacks(h, store.ErrNotFound))
			} else {
				r.Unproven = append(r.Unproven, fmt.Sprintf("no segment has the offsets %d to %d of %s: "+
					"they were deleted, or are lost", h.from, h.to-1, p.name))
			}
		}
		if len(p.segments) > 0 {
			topics[p.id.Topic], r.Partitions, r.Segments = true, r.Partitions+1, r.Segments+int64(len(p.segments))
		}
	}
	r.Topics = int64(len(topics))
	return r
}
