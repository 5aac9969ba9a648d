package delivery

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"testing"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/server/queue/share"
)

func TestEntryCodec(t *testing.T) {
	for _, e := range []entry{
		{op: opInitialise, group: "g", epoch: share.Epoch{Shard: 1, Term: 2, Number: 3}, start: 1 << 40},
		{op: opReset, group: "", start: 0},
		{op: opDelete, group: "g", epoch: share.Epoch{Shard: 40, Term: 1 << 31, Number: 1 << 40}},
		{op: opChange, group: "g", change: share.Change{Runs: []share.Run{
			{First: 3, Last: 9, State: share.Acquired, DeliveryCount: 2, Member: "m", Until: 1_700_000_000_000},
			{First: 10, Last: 10, State: share.Acknowledged},
		}}},
	} {
		got, err := decodeEntry(e.encode())
		if err != nil || !reflect.DeepEqual(got, e) {
			t.Errorf("%+v reads as %+v, %v", e, got, err)
		}
	}
	e := entry{op: opSnapshot, group: "g", state: someShares()}
	got, err := decodeEntry(e.encode())
	if err != nil || got.op != e.op || got.group != "g" || !bytes.Equal(got.state.AppendTo(nil), e.state.AppendTo(nil)) {
		t.Errorf("%+v reads as %+v, %v", e, got, err)
	}
	if _, err := decodeEntry(append(e.encode(), 0)); err == nil {
		t.Error("an entry after a snapshot was ignored")
	}
	for _, b := range [][]byte{nil, {entryVersion + 1, 1, 0, 0}, {1, 9, 0}, {1, 3, 0, 0}, {entryVersion, 4, 0, 0, 0}, {entryVersion, 3, 0, 0, 0}} {
		if e, err := decodeEntry(b); err == nil {
			t.Errorf("%x reads as %+v", b, e)
		}
	}
}

func someShares() *share.Partition {
	p := share.New(3)
	p.Apply(share.Change{Runs: []share.Run{
		{First: 3, Last: 9, State: share.Acquired, DeliveryCount: 2, Member: "m", Until: 1_700_000_000_000},
		{First: 10, Last: 10, State: share.Acknowledged},
		{First: 11, Last: 40, State: share.Available, DeliveryCount: 1},
	}})
	return p
}

// These bytes are in the logs of all replicas. Every later version must be able to read them.
func TestEntryGolden(t *testing.T) {
	epoch := share.Epoch{Shard: 1, Term: 2, Number: 3}
	for want, e := range map[string]entry{
		"0201016702040606":       {op: opInitialise, group: "g", epoch: epoch, start: 3},
		"0202016702040606":       {op: opReset, group: "g", epoch: epoch, start: 3},
		"02030167020406":         {op: opDelete, group: "g", epoch: epoch},
		"0104016701000001060002": {op: opChange, group: "g", change: share.Change{Runs: []share.Run{{First: 3, Last: 3, State: share.Acknowledged}}}},
		"010501670200000003030006010280a0abfef96200016d000002001d0001": {op: opSnapshot, group: "g", state: someShares()},
	} {
		if got := hex.EncodeToString(e.encode()); got != want {
			t.Errorf("%+v is %s, want %s", e, got, want)
		}
	}
}

// ParseEntry tells compaction the same about an entry as applying it does.
func TestParseEntry(t *testing.T) {
	for _, tc := range []struct {
		e    entry
		want log.ShareEntry
	}{
		{entry{op: opInitialise, group: "g"}, log.ShareEntry{Group: "g"}},
		{entry{op: opChange, group: "g"}, log.ShareEntry{Group: "g"}},
		{entry{op: opReset, group: "h"}, log.ShareEntry{Group: "h", Replaces: true}},
		{entry{op: opSnapshot, group: "h", state: share.New(0)}, log.ShareEntry{Group: "h", Replaces: true}},
		{entry{op: opDelete, group: ""}, log.ShareEntry{Replaces: true, Deletes: true}},
	} {
		if got, ok := ParseEntry(tc.e.encode()); !ok || got != tc.want {
			t.Errorf("%+v: %+v, %v", tc.e, got, ok)
		}
	}
	for _, b := range [][]byte{nil, {entryVersion}, {entryVersion + 1, byte(opReset), 1, 'g'}, {entryVersion, 99, 1, 'g'}} {
		if got, ok := ParseEntry(b); ok {
			t.Errorf("%x is %+v", b, got)
		}
	}
}

// Version 1 of share entries had no epochs.
func TestEntryVersion1(t *testing.T) {
	if e, err := decodeEntry([]byte{1, byte(opReset), 1, 'g', 14}); err != nil || e.group != "g" || e.start != 7 || e.epoch != (share.Epoch{}) {
		t.Errorf("%+v, %v", e, err)
	}
}

func FuzzDecodeEntry(f *testing.F) {
	f.Add((&entry{op: opInitialise, group: "g", start: 7}).encode())
	f.Add((&entry{op: opChange, group: "g", change: share.Change{Runs: []share.Run{{First: 1, Last: 2}}}}).encode())
	f.Add((&entry{op: opSnapshot, group: "g", state: someShares()}).encode())
	f.Add(share.New(5).AppendTo([]byte{1, 1, 'g'})) // the states of one group
	f.Fuzz(func(t *testing.T, b []byte) {
		if e, err := decodeEntry(b); err == nil {
			if again, err := decodeEntry(e.encode()); err != nil || !bytes.Equal(again.encode(), e.encode()) {
				t.Errorf("%+v reads as %+v, %v", e, again, err)
			}
		}
		d := wire.Decoder{B: b}
		_, _ = decodeGroupStates(&d)
	})
}
