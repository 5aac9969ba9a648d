package queue

import (
	"errors"
	"path/filepath"
	"testing"
)

func TestValueRoundTrip(t *testing.T) {
	for kind := range kindCount {
		m := Message{Producer: 7, Seq: 1 << 40, Kind: kind}
		v := m.AppendValue(nil, []byte("filler"))
		if got, err := ParseValue(v); err != nil || got != m {
			t.Fatalf("ParseValue = %v, %v; want %v", got, err, m)
		}
		for bit := range 8 * len(v) {
			v[bit/8] ^= 1 << (bit % 8)
			if _, err := ParseValue(v); !errors.Is(err, errValue) {
				t.Fatalf("bit %d flipped: error %v", bit, err)
			}
			v[bit/8] ^= 1 << (bit % 8)
		}
	}
}

// TestJournal reads a journal while it is written. An incomplete line must be ignored.
func TestJournal(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	tail := NewTail(path)
	var entries []Entry
	next := func() {
		t.Helper()
		if err := tail.Next(func(e Entry) { entries = append(entries, e) }); err != nil {
			t.Fatal(err)
		}
	}
	next() // not complete yet
	j, err := CreateJournal(path)
	if err != nil {
		t.Fatal(err)
	}
	plain := Message{Producer: 1}
	want := []Entry{{Event: Got, Message: &plain, Count: 1}, {Event: Accept, At: 8}, {Event: OK, At: 9}}
	for _, batch := range [][]Entry{want[:2], want[2:]} {
		if err := j.Write(batch...); err != nil {
			t.Fatal(err)
		}
		next()
	}
	if _, err := j.file.WriteString(`{"e":"got","t":`); err != nil {
		t.Fatal(err)
	}
	next()
	next()
	if len(entries) != len(want) || *entries[0].Message != plain || entries[0].Count != 1 || entries[2].Event != OK {
		t.Errorf("read %+v", entries)
	}
}
