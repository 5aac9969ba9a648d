package directory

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
			&Roster{7, Member, Entries{{"c", 3}: {9, 4, 5}}},
			"02 0000000000000007 02 01 0163 00000003 09 0000000000000004 0000000000000005",
		},
		{
			&stamps{stamp{1, 2, 3, 4, pastRuns{}}, map[Node]stamp{{"c", 3}: {5, 6, 7, 8, pastRuns{}}}},
			"01 0000000000000001 0000000000000002 03 04 01 0163 00000003 0000000000000005 0000000000000006 07 08",
		},
		{
			&RosterFrame{&Roster{7, Member, Entries{}}, stamps{
				stamp{1, 2, 3, 4, pastRuns{{9, 1}}}, map[Node]stamp{},
			}, true},
			"02 0000000000000007 02 00  01 0000000000000001 0000000000000002 03 04 00" +
				"01 0000000000000002 0901 0000 0000 0000 0000 0000 0000 0000  01",
		},
	} {
		wiretest.Golden(t, c.m, c.want)
	}
}

func TestRosterWithoutPastRunsIsRefused(t *testing.T) {
	body := wire.Append(wire.Append(nil, &Roster{ID: 7}), &stamps{})
	if _, err := decodeRoster(body); !errors.Is(err, errTooOld) {
		t.Errorf("got %v", err)
	}
}

func FuzzRosterFrame(f *testing.F) {
	f.Add(wire.Append(nil, &RosterFrame{Roster: &Roster{Joined: Entries{{Node: 1}: {}}}}))
	f.Fuzz(func(_ *testing.T, body []byte) { _, _ = decodeRoster(body) })
}

// emptyStore has no values. Each write ends with err.
type emptyStore struct{ err error }

func (emptyStore) Read(string, wire.Message) error { return nil }
func (s emptyStore) Write(Values) error            { return s.err }

func openTestKeeper(t *testing.T, writeErr error) *Keeper {
	t.Helper()
	k, err := Open(Config{
		Node: 1, NewID: 7, Store: emptyStore{writeErr}, Cluster: func() string { return "" },
		Judged: func(bool) {}, PeerReplaced: func(int32) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestAdmissionMakesAMissingEntry(t *testing.T) {
	for index, want := range map[uint64]error{4: ErrReplaced, 5: ErrReplaced, 6: nil} {
		k := openTestKeeper(t, nil)
		if err := k.Merge(Entries{{Node: 1}: {Index: 5, ID: 2}}); err != nil {
			t.Fatal(err)
		}
		if err := k.Admit(0, index); !errors.Is(err, want) {
			t.Errorf("admitted at %d, and another directory at 5: %v, want %v", index, err, want)
		}
		if err := k.Admit(0, 9); !errors.Is(err, want) {
			t.Errorf("admitted again after %d: %v, want %v", index, err, want)
		}
	}
}

func TestRosterThatIsNotStoredIsNotUsed(t *testing.T) {
	k := openTestKeeper(t, vfs.ErrNoSpace)
	err := k.Merge(Entries{{Node: 2}: {Index: 1, ID: 1}})
	if joined := k.roster.current.Load().Joined; !errors.Is(err, vfs.ErrNoSpace) || len(joined) > 0 {
		t.Errorf("got %v, %v", joined, err)
	}
}

func TestRosterHasALimit(t *testing.T) {
	const most = (maxRosterLen - 12) / (rosterEntryLen + 1) // 12 bytes precede the entries
	k, entries := openTestKeeper(t, nil), Entries{}
	for node := range int32(most) {
		entries[Node{Node: node}] = Entry{Index: 1, ID: 1}
	}
	theirs, err := decodeRoster(wire.Append(nil, &RosterFrame{Roster: &Roster{Joined: entries}}))
	if err = errors.Join(err, k.Merge(theirs.Joined)); err != nil {
		t.Errorf("at the limit: %v", err)
	}
	if k.Merge(Entries{{Node: most}: {Index: 1, ID: 1}}) == nil {
		t.Error("an entry beyond the limit is accepted")
	}
}
