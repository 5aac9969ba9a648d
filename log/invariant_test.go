package log

import (
	"errors"
	"strings"
	"testing"
)

// wantBroken fails unless f ends with a broken invariant.
func wantBroken(t *testing.T, name string, f func()) {
	t.Helper()
	defer func() {
		t.Helper()
		if text, _ := recover().(string); !strings.HasPrefix(text, "invariant broken: "+name) {
			t.Errorf("the panic is %q, want one about %s", text, name)
		}
	}()
	f()
}

func TestLossOfAKeyEndsTheProcess(t *testing.T) {
	k := newKeyedLog(t, 5, newMem(t))
	k.fill(100, 50)
	k.save()
	if err := k.l.sealBelow(k.next, 0); err != nil {
		t.Fatal(err)
	}
	v, err := k.l.view()
	if err != nil {
		t.Fatal(err)
	}
	c := &compaction{log: k.l, args: CompactArgs{To: k.next, Buffer: 1 << 20}}
	keep, err := c.survey(t.Context(), &v, 0)
	if err != nil {
		t.Fatal(err)
	}
	keep.latest.put([]byte(k.records[0].key), k.next) // a later record that does not exist
	wantBroken(t, "I8", func() { _ = c.clean(t.Context(), &v, keep) })
}

func TestCompactedPartNeverShrinks(t *testing.T) {
	k := newKeyedLog(t, 5, newMem(t))
	k.fill(100, 50)
	k.save()
	k.compact(k.next, 0)
	v, err := k.l.view()
	if err != nil {
		t.Fatal(err)
	}
	wantBroken(t, "I8", func() { _ = k.l.noteCleaned(&v, 1) })

	// A reset may come between the start of a round and its view.
	if err := k.l.Reset(k.l.LastIndex()+10, k.next+10, k.l.LastEpoch(), nil); err != nil {
		t.Fatal(err)
	}
	c := &compaction{log: k.l, args: CompactArgs{To: k.next + 1, Buffer: 1 << 20}}
	if err := c.round(t.Context()); !errors.Is(err, errOvertaken) || k.l.CleanedTo() != k.next+10 {
		t.Errorf("after a reset to offset %d: %v, compacted up to %d", k.next+10, err, k.l.CleanedTo())
	}
}
