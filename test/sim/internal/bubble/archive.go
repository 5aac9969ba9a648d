package bubble

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/server/partition/catalog"
	led "balsa/server/partition/replica"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
	"balsa/test/internal/check"
	"balsa/test/sim/internal/bucket"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// archive is the store of a cluster, with the checks of its content.
type archive struct {
	*World
	location string
	bucket   *bucket.Bucket

	fenced    atomic.Bool // the nodes are copies, and must not change the store
	abandoned check.Span  // by the rollback that has begun this cluster

	sampling sync.Mutex // guards reports
	reports  reports

	counting sync.Mutex    // guards writes
	writes   map[int32]int // by node

	// Used by look only.
	epochs map[raft.GroupID]log.Epoch // the latest that a leader had
	// floors has an entry for each node that lacked a partition at a look. It has the first offset that
	// any disk had then, for the last floorLooks looks.
	floors    map[replica][]int64
	recovered func() // ends the present disturbance; nil: there is none
}

func newArchive(w *World) *archive {
	return &archive{
		World: w, location: "s3://sim/" + w.name, bucket: bucket.New(w.plan.Archive.Latency),
		epochs: map[raft.GroupID]log.Epoch{}, floors: map[replica][]int64{}, writes: map[int32]int{},
	}
}

// connect returns the store for a process of a node.
func (a *archive) connect(n *node, in *instance) store.Backend {
	observe := func(op storetest.Op, name string) {
		switch parts := strings.Split(name, "/"); {
		case parts[0] != catalog.Root || len(parts) < 3:
		case op == storetest.Put:
			a.moments.reach(n, plan.Upload, name)
		case op == storetest.List:
			a.moments.reach(n, plan.Sweep, name)
		case op == storetest.Get: // the table is at the end of an object, so this was a chunk
			a.countRead(n, parts[1])
		}
	}
	changes := func(op storetest.Op, name string) {
		if a.fenced.Load() {
			a.Violate(check.NoFence, "%s, which runs on a disk image, sends a %s of %s", in.name, op, name)
		}
		a.counting.Lock()
		defer a.counting.Unlock()
		a.writes[n.id]++
	}
	return &bucket.Client{
		Bucket: a.bucket, Node: n.id, Conditional: a.plan.Archive.Conditional,
		Ended: in.killed.Load, Observe: observe, Changes: changes,
	}
}

// countWrites returns how often each node has changed the store.
func (a *archive) countWrites() map[int32]int {
	a.counting.Lock()
	defer a.counting.Unlock()
	return maps.Clone(a.writes)
}

func (a *archive) countRead(n *node, folder string) {
	id, _ := catalog.ParseTopicFolder(folder)
	if s := n.server(); s != nil && s.Image().TopicByID(id) != nil {
		switch name := s.Image().TopicByID(id).Name; {
		case strings.Contains(name, string(plan.Stream)):
			a.Cover("archive", string(plan.StreamRead))
		case strings.HasPrefix(name, string(plan.Transactions)):
			a.Cover("archive", string(plan.TransactionsRead))
		}
	}
}

// leaders returns the ready leader of each partition and shard, unless a later one was seen.
func (a *archive) leaders() map[raft.GroupID]led.Leader {
	leaders := map[raft.GroupID]led.Leader{}
	for _, n := range a.memberNodes() {
		if s := n.server(); s != nil {
			for _, l := range s.Led() {
				if l.Epoch >= a.epochs[l.ID] {
					leaders[l.ID], a.epochs[l.ID] = l, l.Epoch
				}
			}
		}
	}
	return leaders
}

// look checks the promises that hold at all times, and notes whether the cluster is healthy.
func (a *archive) look(image *metadata.Image) {
	leaders := a.leaders()
	healthy := !slices.ContainsFunc(a.memberNodes(), func(n *node) bool {
		b := n.serving.Load()
		return b == nil || !b.ready() || !b.leased.Load()
	})
	var stored []string
	for _, t := range image.SortedTopics() {
		for number := range int32(len(t.Partitions)) {
			id := raft.GroupID{Topic: t.ID, Partition: number}
			l, ok := leaders[id]
			if healthy = healthy && ok; !ok || l.View == nil {
				continue
			}
			if v := l.View(); len(v.Catalog.Segments) > 0 {
				stored = a.checkStored(&l, v.Catalog, stored)
				a.checkJoined(&l)
			}
		}
	}
	if !healthy && a.recovered == nil {
		a.recovered = a.Disturb()
	} else if healthy && a.recovered != nil {
		a.recovered()
		a.recovered = nil
	}
}

// checkStored checks that the store has the segments of a catalog. names is an earlier listing of
// the store, or nil. It returns the latest listing.
func (a *archive) checkStored(l *led.Leader, c *catalog.Catalog, names []string) []string {
	for _, s := range c.Segments {
		name := l.Folder().Path(s.Object)
		if _, found := slices.BinarySearch(names, name); found {
			continue
		}
		if a.bucket.HasLost(name) {
			// The store loses these before their eviction can be due. An accident loses evicted ones.
			if s.Next <= c.LocalStart && !strings.HasPrefix(l.Name, plan.WitnessTopic) {
				a.Violate(check.Unarchived, "%s has left the disks up to offset %d, although the store had lost %s",
					l.Name, c.LocalStart, name)
			}
			continue
		}
		if names = a.bucket.Names(); !slices.Contains(names, name) && a.newest().Image().TopicByID(l.ID.Topic) != nil {
			a.Violate(check.Unarchived, "the catalog of %s lists %s in epoch %d, but the store lacks it", l.Name, name, l.Epoch)
		}
	}
	return names
}

// floorLooks spans a second. An append waits that long for its replica to open, with records that the
// leader may delete meanwhile.
const floorLooks = 3

// checkJoined checks that a new replica gets no record that had left all disks before.
func (a *archive) checkJoined(l *led.Leader) {
	floor, lacking := int64(math.MaxInt64), []replica{}
	for _, n := range a.memberNodes() {
		r, bases := replica{l.ID, raft.NodeID(n.id)}, n.segmentBases(l.ID)
		if len(bases) == 0 {
			lacking = append(lacking, r)
			continue
		}
		floor = min(floor, bases[0])
		if len(a.floors[r]) == 0 || a.floors[r][0] == 0 {
			delete(a.floors, r)
			continue
		}
		if first, ok := n.firstRecord(l.ID); ok && first < a.floors[r][0] {
			a.Violate(check.Recopied, "node %d has copied offset %d of %s, although the disks began at %d",
				n.id, first, l.Name, a.floors[r][0])
		} else if !ok {
			continue
		}
		a.Cover("archive", string(plan.Joined))
		delete(a.floors, r)
	}
	for _, r := range lacking {
		floors := append(a.floors[r], min(floor, int64(l.View().Catalog.LocalStart)))
		a.floors[r] = floors[max(0, len(floors)-floorLooks):]
	}
}

// segmentFiles returns the sorted paths of a replica's segments.
func (n *node) segmentFiles(id raft.GroupID) (paths []string) {
	dir := path.Join(partition.LogsDir, id.String())
	names, _ := n.disk.Files().ReadDir(dir)
	for _, name := range slices.Sorted(slices.Values(names)) {
		if strings.HasSuffix(name, ".log") {
			paths = append(paths, path.Join(dir, name))
		}
	}
	return paths
}

// segmentBases returns the first offset of each segment of a replica.
func (n *node) segmentBases(id raft.GroupID) (bases []int64) {
	for _, file := range n.segmentFiles(id) {
		base, _ := strconv.ParseInt(path.Base(file)[:20], 10, 64)
		bases = append(bases, base)
	}
	return bases
}

// firstRecord returns the offset of the first record in the files of a replica.
func (n *node) firstRecord(id raft.GroupID) (offset int64, ok bool) {
	for _, file := range n.segmentFiles(id) {
		content, _ := n.disk.Files().ReadFile(file)
		for h := range headers(content) {
			if h.Kind == batch.KindData {
				return int64(h.BaseOffset), true
			}
		}
	}
	return 0, false
}

// headers yields the headers of the whole batches in a segment.
func headers(rest []byte) iter.Seq[batch.Header] {
	return func(yield func(batch.Header) bool) {
		for {
			h, err := batch.ParseHeader(rest)
			if err != nil || int(h.Length) > len(rest) || !yield(h) {
				return
			}
			rest = rest[h.Length:]
		}
	}
}

// awaitOrder waits until the archive and the disks of a healed cluster have nothing in excess, and
// reports whether they get there.
func (a *archive) awaitOrder(ctx context.Context) bool {
	return a.Afterwards(ctx, check.Leak, func(c *work.Client) error {
		began, keep := time.Now(), backup.Retention(a.plan.Archive.BackupRetention).Keep()
		for {
			image := a.newest().Image()
			a.look(image)
			excess, deleted := a.excess(image), ""
			if keep < work.Timeout {
				deleted = a.ofDeletedTopic(image)
			}
			if excess = cmp.Or(excess, deleted); excess == "" {
				return nil
			}
			if time.Since(began) > work.Timeout+a.plan.Skew() {
				return fmt.Errorf("%s", excess)
			}
			_ = c.EndFreezes() // the next turn tries again
			time.Sleep(2 * time.Second)
		}
	})
}

// ofDeletedTopic describes an object of a deleted topic, if there is one.
func (a *archive) ofDeletedTopic(image *metadata.Image) string {
	for _, name := range a.bucket.Names() {
		if parts := strings.Split(name, "/"); parts[0] == catalog.Root {
			if id, ok := catalog.ParseTopicFolder(parts[1]); ok && image.TopicByID(id) == nil {
				return fmt.Sprintf("the store keeps %s of a deleted topic", name)
			}
		}
	}
	return ""
}

// excess describes an object or a file of a partition that should be gone, if there is one.
func (a *archive) excess(image *metadata.Image) string {
	leaders, names := a.leaders(), a.bucket.Names()
	for _, t := range image.SortedTopics() {
		for number := 0; number < len(t.Partitions) && !t.Internal(); number++ {
			l, ok := leaders[raft.GroupID{Topic: t.ID, Partition: int32(number)}]
			if !ok {
				return fmt.Sprintf("%s/%d has no leader", t.Name, number)
			}
			v := l.View()
			if excess := cmp.Or(a.excessObject(&l, &v, names), a.excessFile(&l, &v, t.Partitions[number].Replicas)); excess != "" {
				return excess
			}
		}
	}
	return ""
}

func (a *archive) excessObject(l *led.Leader, v *led.View, names []string) string {
	needed := map[string]bool{}
	for _, s := range v.Catalog.From(v.LogStart) {
		needed[l.Folder().Path(s.Object)] = true
	}
	for _, r := range v.Catalog.Released {
		needed[l.Folder().Path(r.Object)] = a.plan.HasBackup()
	}
	for _, name := range names {
		// An orphan stays until the partition has passed it, and then for a grace time behind a
		// marker. With a backup that time is too long to wait for.
		if object, _, isMarker := strings.Cut(name, ".orphan-"); isMarker && a.plan.HasBackup() {
			needed[name], needed[object] = true, true
		} else if o, ok := catalog.ParseObject(path.Base(name)); ok && o.Base >= max(v.Catalog.End(), v.LogStart) {
			needed[name] = true
		}
	}
	for _, name := range names {
		if path.Dir(name) == string(l.Folder()) && !needed[name] {
			return fmt.Sprintf("the store keeps %s, which %s does not need", name, l.Name)
		}
	}
	return ""
}

func (a *archive) excessFile(l *led.Leader, v *led.View, replicas []raft.NodeID) string {
	if !v.Tiered || v.LocalAge > a.plan.Archive.LocalRetention {
		return ""
	}
	if sealed := l.Log.SealedOffset(); max(v.Catalog.End(), v.LogStart) < sealed {
		return fmt.Sprintf("%s is sealed up to offset %d, but archived up to %d", l.Name, sealed, v.Catalog.End())
	}
	// Records leave the disks in whole objects, and replicas end their files at other offsets.
	var start log.Offset
	if below := v.Catalog.Below(l.Log.SealedOffset()); len(below) > 0 {
		start = below[len(below)-1].Next
	}
	for _, id := range replicas {
		if bases := a.node(int32(id)).segmentBases(l.ID); len(bases) > 1 && bases[1] < int64(start) {
			return fmt.Sprintf("node %d keeps files of %s from the offsets %v on, although the archive has those before %d", id, l.Name, bases, start)
		}
	}
	return ""
}
