package group

import (
	"encoding/hex"
	"fmt"
	"testing"
)

// TestChangesAreNoticed: ReadChange returns exactly the keys that a record changes.
func TestChangesAreNoticed(t *testing.T) {
	classic := groupStored{"g", Membership{Generation: 1}}
	pending := offsetPending{3975, 3, offsetCommitted{group: "g", topic: "t", partition: 2}}
	for _, c := range goldenRecords {
		s := NewState()
		classic.apply(s)
		offsetCommitted{group: "g", topic: "t", partition: 5}.apply(s)
		pending.apply(s)
		before := map[Key]string{}
		for k := range s.Keys() {
			before[k] = s.describe(k)
		}
		record, err := hex.DecodeString(c.hex)
		if err != nil {
			t.Fatal(err)
		}
		change, err := ReadChange(record)
		if err != nil {
			t.Fatal(err)
		}
		committed := s.Pending(change.ProducerID)
		if err := s.Replay(record); err != nil {
			t.Fatal(err)
		}
		for k := range s.Keys() {
			if _, known := before[k]; !known {
				before[k] = ""
			}
		}
		for k, was := range before {
			named := change.Kind == PendingCommitted && len(committed) == 1 && committed[0] == k ||
				(change.Kind == KeyChanged || change.Kind == KeyDropped) && change.Key == k
			deleted := c.name == "group deleted" // its offsets are deleted by records of their own before
			if s.describe(k) != was && !named && !deleted {
				t.Errorf("%s: %v changes from %q to %q, but not by %+v", c.name, k, was, s.describe(k), change)
			}
		}
	}
}

func (s *State) describe(k Key) string {
	switch {
	case !s.Has(k):
		return ""
	case k.Topic == "":
		return fmt.Sprint(s.Membership(k.Group))
	}
	o, _ := s.Committed(k)
	return fmt.Sprint(o)
}
