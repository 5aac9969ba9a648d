package raft

import (
	"errors"
	"testing"

	"balsa/internal/wire"
	"balsa/log/vfs"
	"balsa/raft/internal/wiretest"
)

// Nodes of different releases exchange these bytes, and store them. Never change them.
func TestGoldenRosters(t *testing.T) {
	for _, c := range []struct {
		m    wire.Message
		want string
	}{
		{
			&roster{7, directoryMember, rosterEntries{{"c", 3}: {9, 4, 5}}},
			"02 0000000000000007 02 01 0163 00000003 09 0000000000000004 0000000000000005",
		},
		{
			&stamps{stamp{1, 2, 3, 4, pastRuns{}}, map[clusterNode]stamp{{"c", 3}: {5, 6, 7, 8, pastRuns{}}}},
			"01 0000000000000001 0000000000000002 03 04 01 0163 00000003 0000000000000005 0000000000000006 07 08",
		},
		{
			&rosterFrame{&roster{7, directoryMember, rosterEntries{}}, stamps{
				stamp{1, 2, 3, 4, pastRuns{{9, 1}}}, map[clusterNode]stamp{},
			}, true},
			"02 0000000000000007 02 00  01 0000000000000001 0000000000000002 03 04 00" +
				"01 0000000000000002 0901 0000 0000 0000 0000 0000 0000 0000  01",
		},
	} {
		wiretest.Golden(t, c.m, c.want)
	}
}

func FuzzRosterFrame(f *testing.F) {
	f.Add(wire.Append(nil, &rosterFrame{roster: &roster{joined: rosterEntries{{node: 1}: {}}}}))
	f.Fuzz(func(_ *testing.T, body []byte) { _, _ = decodeRoster(body) })
}

// emptyStore has no values. Each write ends with err.
type emptyStore struct{ err error }

func (emptyStore) readDirectory(string, wire.Message) error { return nil }
func (s emptyStore) writeDirectory(directoryValues) error   { return s.err }

func openTestKeeper(t *testing.T, writeErr error) *keeper {
	t.Helper()
	k, err := openKeeper(keeperConfig{
		node: 1, newID: 7, stable: emptyStore{writeErr}, cluster: func() string { return "" },
		judged: func(bool) {}, peerReplaced: func(int32) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestAdmissionMakesAMissingEntry(t *testing.T) {
	for index, want := range map[uint64]error{4: errReplaced, 5: errReplaced, 6: nil} {
		k := openTestKeeper(t, nil)
		if err := k.mergeRoster(rosterEntries{{node: 1}: {index: 5, id: 2}}); err != nil {
			t.Fatal(err)
		}
		if err := k.admit(0, index); !errors.Is(err, want) {
			t.Errorf("admitted at %d, and another directory at 5: %v, want %v", index, err, want)
		}
		if err := k.admit(0, 9); !errors.Is(err, want) {
			t.Errorf("admitted again after %d: %v, want %v", index, err, want)
		}
	}
}

func TestRosterThatIsNotStoredIsNotUsed(t *testing.T) {
	k := openTestKeeper(t, vfs.ErrNoSpace)
	err := k.mergeRoster(rosterEntries{{node: 2}: {index: 1, id: 1}})
	if joined := k.roster.current.Load().joined; !errors.Is(err, vfs.ErrNoSpace) || len(joined) > 0 {
		t.Errorf("got %v, %v", joined, err)
	}
}

func TestRosterHasALimit(t *testing.T) {
	const most = (maxRosterLen - 12) / (rosterEntryLen + 1) // 12 bytes precede the entries
	k, entries := openTestKeeper(t, nil), rosterEntries{}
	for node := range int32(most) {
		entries[clusterNode{node: node}] = rosterEntry{index: 1, id: 1}
	}
	theirs, err := decodeRoster(wire.Append(nil, &rosterFrame{roster: &roster{joined: entries}}))
	if err = errors.Join(err, k.mergeRoster(theirs.joined)); err != nil {
		t.Errorf("at the limit: %v", err)
	}
	if k.mergeRoster(rosterEntries{{node: most}: {index: 1, id: 1}}) == nil {
		t.Error("an entry beyond the limit is accepted")
	}
}
