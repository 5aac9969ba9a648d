package subjects

import (
	"encoding/hex"
	"reflect"
	"testing"

	"balsa/internal/testenv"
	"balsa/internal/wire"
	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/schemadef"
)

func fullEntry() *Entry {
	return &Entry{
		Position: Position{Sequence: 3, NextID: 8, Site: Site{Cluster: "c", Epoch: 2}},
		Nonce:    5, Subject: "s", Put: []Put{{Number: 2, ID: 7, Deleted: true}}, Erase: []int32{1},
		Schema: &Schema{
			ID: 7, GUID: [16]byte{1}, Key: schemadef.Fingerprint{2}, Metadata: "m", RuleSet: "r",
			Format: schemadef.Protobuf, Text: "t", Serialized: []byte("d"),
			References: []registering.Reference{{Name: "n", Subject: "u", Version: 4}},
		},
		Settings: &Settings{Config{"FULL", schemadef.Lenient, "g", new(true)}, ReadOnly},
	}
}

func TestEntryFormat(t *testing.T) {
	raw := wire.Append(nil, fullEntry())
	testenv.Golden(t, "testdata/entry.golden", hex.Dump(raw))
	var read Entry
	if err := wire.Decode(raw, &read); err != nil || !reflect.DeepEqual(&read, fullEntry()) {
		t.Errorf("got %+v, %v", read, err)
	}
}

// FuzzEntry also applies the entry, which may lack its predecessors after a partial restore.
func FuzzEntry(f *testing.F) {
	f.Add(wire.Append(nil, fullEntry()))
	f.Fuzz(func(_ *testing.T, raw []byte) {
		var e Entry
		if wire.Decode(raw, &e) == nil {
			s := New()
			s.Apply(&e, e.Epoch)
			_, _ = s.Version(e.Subject, Latest, true)
		}
	})
}

func TestPermanentDeletionFreesRoom(t *testing.T) {
	s := New()
	size := func() (all int64) {
		s.Sizes(func(_ string, n int64) { all += n })
		return all
	}
	change := func(decide func(*Entry) error) {
		e := s.Begin(Site{}, false, 1)
		if e.Subject = "s"; decide(e) != nil || !s.Apply(e, 0) {
			t.Fatal("the change has failed")
		}
	}
	const bytes = 160_000
	c := &Candidate{Schema: Schema{Key: schemadef.Fingerprint{1}, Text: string(make([]byte, bytes))}}
	change(func(e *Entry) error {
		_, err := s.Register(e, c, 0, func([]Version) error { return nil })
		return err
	})
	stored := size()
	for _, permanent := range []bool{false, true} {
		change(func(e *Entry) error {
			_, err := s.DeleteSubject(e, permanent)
			return err
		})
	}
	if left := size(); stored < bytes || left < bytes/historyDivisor || left > bytes/historyDivisor+1000 {
		t.Errorf("the schema counts %d bytes, and %d after its deletion", stored, left)
	}
}
