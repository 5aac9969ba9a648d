package subjects

import (
	"balsa/internal/wire"
	"balsa/protocol/rules/recoveryplan"
	"balsa/protocol/rules/registering"
)

// Entry is a record of the registry's log: one change of one subject. It has only outcomes, so that the
// rules can change between releases. Any node may write one, and the first with each Sequence counts.
type Entry struct {
	Position

	Nonce    uint64 // by which its writer recognises it
	Subject  string // empty for global settings
	Schema   *Schema
	Put      []Put
	Erase    []int32 // the sorted numbers of versions that are deleted for good
	Settings *Settings

	reserves, deletes bool // not stored
}

// Put adds a version, or deletes it softly.
type Put struct {
	Number, ID int32
	Deleted    bool
}

// Position is the part of the state that each entry repeats.
type Position struct {
	Sequence uint64
	NextID   int64 // the least id that a new schema can get
	Site
}

// Site says where an entry was decided.
type Site struct {
	Cluster string // its id
	Epoch   int32  // of the log's leader
}

// Changes says whether a decision has filled the entry.
func (e *Entry) Changes() bool {
	return e.reserves || e.Settings != nil || len(e.Put)+len(e.Erase) > 0
}

// lostIDs is the least number of ids that are skipped when the log may have lost its end.
const lostIDs = 10_000_000

// recovered says whether a recovery may lie between two epochs.
func recovered(before, after int32) bool { return after-before >= recoveryplan.TermMargin }

// Begin returns an entry for the next decision. After a restore or a recovery, clients and records may know
// ids that the log lacks, so new ids then begin far beyond them. rewound says that the cluster may have had
// either; only an empty log needs to be told. nonce is random. It also varies the skip, so that two restores
// of one backup go on with different ids.
func (s *State) Begin(at Site, rewound bool, nonce uint64) *Entry {
	e := &Entry{Position: Position{Sequence: s.last.Sequence + 1, NextID: s.last.NextID, Site: at}, Nonce: nonce}
	if s.last.Sequence > 0 {
		rewound = at.Cluster != s.last.Cluster
	}
	if rewound || recovered(s.last.Epoch, at.Epoch) {
		e.NextID += lostIDs + int64(nonce%lostIDs)
	}
	return e
}

// Reserve makes all later new ids greater than id.
func (e *Entry) Reserve(id int32) {
	if int64(id) >= e.NextID {
		e.NextID, e.reserves = int64(id)+1, true
	}
}

// Fields implements wire.Message.
func (e *Entry) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Uint(f, &e.Sequence)
	wire.Int(f, &e.NextID)
	f.Str(&e.Cluster)
	wire.Int(f, &e.Epoch)
	wire.Fixed64(f, &e.Nonce)
	f.Str(&e.Subject)
	wire.Pointer(f, &e.Schema, func(s *Schema) { s.fields(f) })
	wire.ListOrNil(f, &e.Put, 3, func(p *Put) {
		wire.Int(f, &p.Number)
		wire.Int(f, &p.ID)
		f.Bool(&p.Deleted)
	})
	wire.ListOrNil(f, &e.Erase, 1, func(number *int32) { wire.Int(f, number) })
	wire.Pointer(f, &e.Settings, func(s *Settings) { s.fields(f) })
}

func (s *Schema) fields(f *wire.Fields) {
	wire.Int(f, &s.ID)
	wire.ID(f, &s.GUID)
	wire.ID(f, &s.Key)
	f.Str(&s.Metadata)
	f.Str(&s.RuleSet)
	f.Str((*string)(&s.Format))
	f.Str(&s.Text)
	wire.Bytes(f, &s.Serialized)
	wire.ListOrNil(f, &s.References, 3, func(r *registering.Reference) {
		f.Str(&r.Name)
		f.Str(&r.Subject)
		wire.Int(f, &r.Version)
	})
}

func (s *Settings) fields(f *wire.Fields) {
	f.Str((*string)(&s.Level))
	f.Str((*string)(&s.Policy))
	f.Str(&s.Group)
	wire.Pointer(f, &s.Normalize, f.Bool)
	f.Str((*string)(&s.Mode))
}
