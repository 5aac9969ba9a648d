package txn

import (
	"strings"
	"testing"

	"balsa/protocol"
)

// A log may have transactional ids that are longer than the protocol allows. Replay
// removes them, unless partitions still wait for markers.
func TestLongTransactionalIDsAreLeftOut(t *testing.T) {
	s := NewState()
	for _, id := range []string{strings.Repeat("f", protocol.MaxString), strings.Repeat("l", protocol.MaxString+1)} {
		kept := len(id) <= protocol.MaxString
		for _, step := range []struct {
			status Status
			there  bool
		}{{Empty, kept}, {Ongoing, true}, {PrepareCommit, true}, {CompleteCommit, kept}, {Empty, kept}} {
			if err := s.Replay(encodeRecord(transactionChanged{id, Transaction{Status: step.status}})); err != nil {
				t.Fatal(err)
			}
			if there := s.transactions[id] != nil; there != step.there {
				t.Errorf("id of %d bytes, %s: there is %v", len(id), step.status, there)
			}
		}
		if l := s.TakeLeftOut(); (l.Records == 0) != kept || !strings.HasPrefix(id, l.Example) {
			t.Errorf("id of %d bytes: left out %+v", len(id), l)
		}
	}
}
