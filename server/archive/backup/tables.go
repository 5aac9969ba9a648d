package backup

import (
	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/archive/object"
)

const (
	tableVersion = 1
	// The least sizes of list elements, see wire.List.
	leastName, leastGroup, leastChunk = 30, 17, 4
)

// entriesTable begins an object with entries.
type entriesTable struct {
	// before are the node's latest objects, see ledger. By them a reader notices that the store has
	// lost one.
	before []name
	// current lists now and then the groups whose backup has all entries of the round before. By
	// them a reader tells an idle group from one whose backup has stopped.
	current  []raft.GroupID
	sections []section
	// currentSince, if not 0, adds to current all groups that the node has listed there since that time,
	// or whose snapshot it has written later.
	currentSince int64
}

// section is a run of one group's entries. One without chunks says that the backup lacks some of
// the group's entries up to the round's cut.
type section struct {
	id     raft.GroupID
	chunks []object.Chunk
}

// Fields implements wire.Message.
func (t *entriesTable) Fields(f *wire.Fields) {
	f.Version(tableVersion)
	wire.ListOrNil(f, &t.before, leastName, func(n *name) { n.fields(f) })
	wire.ListOrNil(f, &t.current, leastGroup, func(id *raft.GroupID) { groupFields(f, id) })
	wire.ListOrNil(f, &t.sections, leastGroup, func(s *section) {
		groupFields(f, &s.id)
		chunkFields(f, &s.chunks)
	})
	if t.currentSince != 0 || f.More() {
		wire.Int(f, &t.currentSince)
	}
}

// Snapshot is a point from which a group's log can be replayed.
type Snapshot struct {
	ID    raft.GroupID
	Index log.Index  // the last entry that State covers
	Epoch log.Epoch  // of that entry
	Next  log.Offset // the offset after that entry
	// State is that of the state machine. A partition's has the catalog of the segments that come
	// before the snapshot's entries.
	State []byte

	// The entries from the segments up to Index are in the snapshot's object, or in objects of
	// their own.
	inline  []object.Chunk
	extents []extent

	// Set by a Reader.
	in     name  // the snapshot's object
	pos    int64 // of inline in it
	damage error // of inline; see Plan.snapshots
}

// extent is an object with chunks.
type extent struct {
	name   name
	chunks []object.Chunk
}

// snapshotsTable begins an object with snapshots.
type snapshotsTable struct{ snapshots []Snapshot }

// Fields implements wire.Message.
func (t *snapshotsTable) Fields(f *wire.Fields) {
	f.Version(tableVersion)
	wire.ListOrNil(f, &t.snapshots, leastGroup, func(s *Snapshot) {
		groupFields(f, &s.ID)
		wire.Uint(f, &s.Index)
		wire.Int(f, &s.Epoch)
		wire.Int(f, &s.Next)
		wire.Bytes(f, &s.State)
		chunkFields(f, &s.inline)
		wire.ListOrNil(f, &s.extents, leastName, func(e *extent) {
			e.name.fields(f)
			chunkFields(f, &e.chunks)
		})
	})
}

func groupFields(f *wire.Fields, id *raft.GroupID) {
	wire.ID(f, &id.Topic)
	wire.Int(f, &id.Partition)
}

func chunkFields(f *wire.Fields, chunks *[]object.Chunk) {
	wire.ListOrNil(f, chunks, leastChunk, func(c *object.Chunk) { c.Fields(f) })
}

func sizeOf(chunks []object.Chunk) (bytes int64) {
	for i := range chunks {
		bytes += chunks[i].Size()
	}
	return bytes
}

// withTable returns the parts of an object that begins with a table.
func withTable(table wire.Message, chunks []object.Part) []object.Part {
	return append([]object.Part{object.Bytes(object.AppendTable(nil, table))}, chunks...)
}
