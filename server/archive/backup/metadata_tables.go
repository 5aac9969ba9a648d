package backup

import (
	"balsa/internal/wire"
	"balsa/server/metadata"
)

// The part of an object with metadata tells its content. A series is a full copy and the changes
// after it, whose parts count on from partFirst. All its objects have the same node and nonce.
const (
	partAlone = 0 // a full copy without exclusive queues, which no changes follow; it is only read
	partFirst = 1 // the full copy of a series
)

// isCopy reports whether the object is a full copy of the metadata.
func (n name) isCopy() bool { return n.kind == kindMetadata && n.part <= partFirst }

// follows reports whether the object has the next changes after another one.
func (n name) follows(before name) bool {
	return n.part > partFirst && n.part == before.part+1 && n.inSeriesOf(before)
}

func (n name) inSeriesOf(other name) bool { return n.node == other.node && n.nonce == other.nonce }

// metadataTable is an object with the cluster's metadata.
type metadataTable struct{ image []byte }

// Fields implements wire.Message.
func (t *metadataTable) Fields(f *wire.Fields) {
	f.Version(tableVersion)
	f.Rest(&t.image)
}

// tieredTable follows a metadataTable. It has the topics that are tiered, because the setting
// archive-after decides that too, and the metadata lacks it.
type tieredTable struct{ topics []metadata.TopicID }

// Fields implements wire.Message.
func (t *tieredTable) Fields(f *wire.Fields) {
	f.Version(tableVersion)
	wire.ListOrNil(f, &t.topics, uint64(len(metadata.TopicID{})), func(id *metadata.TopicID) { wire.ID(f, id) })
}

// changesTable is an object with the changes of the metadata since the previous one of its series.
type changesTable struct {
	version uint64 // of the metadata afterwards
	topics  []topicChange
	entry   []byte // a metadata.Entry with all records
}

// changesVersion differs from tableVersion, so that no reader takes the changes for a full copy.
const changesVersion = 2

// Fields implements wire.Message.
func (t *changesTable) Fields(f *wire.Fields) {
	f.Version(changesVersion)
	wire.Uint(f, &t.version)
	wire.ListOrNil(f, &t.topics, leastGroup, func(c *topicChange) { c.fields(f) })
	f.Rest(&t.entry)
}

// Outline is the part of a topic that a search of the backup needs.
type Outline struct {
	ID         metadata.TopicID
	Name       string
	Partitions int32
	Order      string // its metadata.ConfigRestore
}

func outlineOf(t *metadata.Topic) Outline {
	return Outline{t.ID, t.Name, int32(len(t.Partitions)), t.Configs[metadata.ConfigRestore]}
}

// RestoreOrder is metadata.Topic.RestoreOrder.
func (o *Outline) RestoreOrder() (_ metadata.RestoreOrder, ok bool) {
	order, err := metadata.ParseRestoreOrder(o.Order)
	return order, err == nil
}

// topicChange is a topic that was created, changed or deleted.
type topicChange struct {
	Outline
	deleted, tiered bool
}

func (c *topicChange) fields(f *wire.Fields) {
	wire.ID(f, &c.ID)
	f.Str(&c.Name)
	wire.Int(f, &c.Partitions)
	f.Str(&c.Order)
	f.Bits(&c.deleted, &c.tiered)
}

// indexTable is an object with the changes of topics in some objects with metadata. Those are
// consecutive, and in the hour of the index. The last has the time of the index.
type indexTable struct {
	after   int64 // the time of the object before them
	objects int32
	changes []indexedChange
}

type indexedChange struct {
	time int64 // of its object
	topicChange
}

// add adds the object with the time at, which follows that with the time previous.
func (t *indexTable) add(previous, at int64, changes []topicChange) {
	if t.objects++; t.objects == 1 {
		t.after = previous
	}
	for _, c := range changes {
		t.changes = append(t.changes, indexedChange{at, c})
	}
}

// Fields implements wire.Message.
func (t *indexTable) Fields(f *wire.Fields) {
	f.Version(tableVersion)
	wire.Int(f, &t.after)
	wire.Int(f, &t.objects)
	wire.ListOrNil(f, &t.changes, leastGroup, func(c *indexedChange) {
		wire.Int(f, &c.time)
		c.fields(f)
	})
}
