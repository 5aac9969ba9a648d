package partition

import (
	"sync"
	"sync/atomic"
	"time"

	"balsa/log/batch"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
	"balsa/server/metadata"
)

// Limits, order and deduplication hold within a partition. So all producers must choose the same
// partition for a key, and clients differ in that by default. The leader reports a record that Java's
// producer or balsa's senders would have sent elsewhere. It does not refuse it, because the producers
// of one library agree with each other.

// placement says which rules of a topic depend on the partitions of its records. It does not change.
type placement struct {
	version    uint64 // of the image and the topic's config
	made       time.Time
	partition  int32
	partitions int

	shared       bool // a share group reads the topic
	ordered      bool // a group is ordered
	keys         bool // a group has limits by key, or is ordered
	keyless      bool // a group limits the records without a key
	ids, content bool // of queue.deduplication
}

func (r *placement) matters() bool { return r.partitions > 1 && (r.keys || r.ids) }

// homeOf returns the partition of a key. A key that batch.Inspect may have cut off is at home.
func (r *placement) homeOf(key []byte) int32 {
	if len(key) >= batch.MaxInspected {
		return r.partition
	}
	return queueing.PartitionOf(key, r.partitions)
}

// homeOfID is homeOf for a deduplication id. A record with an empty one has no duplicates.
func (r *placement) homeOfID(id []byte) int32 {
	if len(id) == 0 {
		return r.partition
	}
	return r.homeOf(id)
}

// placements holds a leader's placement, and the records that it found in the wrong partition.
type placements struct {
	present atomic.Pointer[placement]

	mu        sync.Mutex
	misplaced keylimit.Misplaced // guarded by mu
}

const (
	// placementLife is how long a placement is used, because no version tells of a new share group.
	placementLife = time.Second
	// misplacedLife is how long misplaced records are reported after the last one.
	misplacedLife = 24 * time.Hour
)

// placementAt returns the present placement. Only a leader knows the share groups.
func (p *Partition) placementAt(now time.Time) *placement {
	image := p.image()
	version := image.Version + p.configured.Load()
	if r := p.placements.present.Load(); r != nil && r.version == version && now.Sub(r.made).Abs() < placementLife {
		return r
	}
	c := p.config.Load()
	r := &placement{
		version: version, made: now, partition: p.ID.Partition, ids: c.DeduplicateIDs, content: c.DeduplicateContent,
	}
	if t := image.TopicByID(p.ID.Topic); t != nil {
		r.partitions = len(t.Partitions)
	}
	for _, d := range p.delivery.Depths() {
		configs := image.GroupConfigs(d.Group)
		r.shared, r.keyless = true, r.keyless || keylimit.LimitsKeyless(configs)
		r.ordered = r.ordered || configs["share.ordering"] == metadata.OrderingKey
		r.keys = r.keys || r.ordered || keylimit.HasLimits(configs)
	}
	p.placements.present.Store(r)
	return r
}

func (p *Partition) noteMisplaced(found keylimit.Misplaced) {
	for _, f := range found.Findings() {
		p.warn("a producer sends messages "+f.What, "client", found.Client, "risk", f.Risk, "remedy", f.Remedy)
	}
	s := &p.placements
	s.mu.Lock()
	defer s.mu.Unlock()
	if found.Last.Sub(s.misplaced.Last) >= misplacedLife {
		s.misplaced = keylimit.Misplaced{}
	}
	s.misplaced.Add(found)
}

// Misplaced returns the records that producers have sent to this replica although they belong to
// another partition. It returns nil if there was none for a day.
func (p *Partition) Misplaced() *keylimit.Misplaced {
	s := &p.placements
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.misplaced.Total() == 0 || p.now().Sub(s.misplaced.Last) >= misplacedLife {
		return nil
	}
	return new(s.misplaced)
}

// warnOfGrowth logs what added partitions mean for the rules of a topic. The leader of partition 0
// does that, because Kafka's tools cannot.
func (m *Manager) warnOfGrowth(before, after *metadata.Topic) {
	if before == nil || len(after.Partitions) <= len(before.Partitions) {
		return
	}
	if p, err := m.Get(after.ID, 0); err == nil && p.Leads() && p.placementAt(m.Now()).matters() {
		p.warn("partitions were added to a topic with limits, order or deduplication", "risk", keylimit.GrowthRisk)
	}
}
