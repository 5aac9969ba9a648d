package backup

import (
	"fmt"
	"strings"
	"testing"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/archive/object"
)

// chunkOf makes a chunk from "index@offset" and its entries: a letter is a record with that value,
// "-" a no-op, and "gapEO" a gap of E entries and O offsets. A digit in front is the epoch.
func chunkOf(t *testing.T, text string) (*object.Chunk, object.Entries) {
	t.Helper()
	var c object.Chunk
	words := strings.Fields(text)
	if _, err := fmt.Sscanf(words[0], "%d@%d", &c.First, &c.Next); err != nil {
		t.Fatal(err)
	}
	var entries object.Entries
	c.Last = c.First - 1
	for _, word := range words[1:] {
		b := batch.Build([][]byte{[]byte(word[1:])}, 1)
		if word[1:] == "-" {
			b = batch.Internal(batch.KindNoop, nil)
		} else if strings.HasPrefix(word[1:], "gap") {
			b = batch.Gap(int64(word[4]-'0'), int64(word[5]-'0'))
		}
		b.Stamp(c.Next, log.Epoch(word[0]-'0'))
		entries, c.Next, c.Last = append(entries, b...), b.Header().NextOffset(), c.Last+log.Index(b.Header().Entries())
	}
	return &c, entries
}

func TestCursorJoinsChunks(t *testing.T) {
	for name, c := range map[string]struct {
		fixed  log.Index
		chunks string
		want   string
		end    End
		hole   bool
	}{
		"repetitions":                    {0, "1@0 1a 1b, 2@1 1b 1c, 1@0 1a", "abc", End{3, 1, 3}, false},
		"a hole":                         {0, "1@0 1a, 3@2 1c", "a", End{1, 1, 1}, true},
		"that a later chunk fills":       {0, "1@0 1a, 3@2 1c, 2@1 1b 1c", "abc", End{3, 1, 3}, false},
		"internal entries of a snapshot": {5, "1@0 1a, 4@1 2b", "ab", End{4, 2, 2}, false},
		"but not records":                {5, "1@0 1a, 4@2 2c", "a", End{1, 1, 1}, true},
		"a gap that began before":        {0, "1@0 1a 1b, 3@0 1gap24 1e", "abe", End{5, 1, 5}, false},
		"a later epoch replaces entries": {0, "1@0 1a 1b 1c 1d, 1@0 1a 2- 2x", "ax", End{3, 2, 2}, false},
		"an earlier one does not":        {0, "1@0 1a 2- 2x, 2@1 1b 1c", "ax", End{3, 2, 2}, false},
		"nor does it add any":            {0, "1@0 1a 2- 2x, 2@1 1b 1c 1d", "ax", End{3, 2, 2}, false},
	} {
		sink := &memoryLog{t: t}
		cursor := cursor{sink: sink, fixed: c.fixed}
		for text := range strings.SplitSeq(c.chunks, ",") {
			if err := cursor.take(chunkOf(t, text)); err != nil {
				t.Fatal(err)
			}
		}
		var got string
		for _, r := range sink.records() {
			got += r.Value
		}
		if got != c.want || cursor.end != c.end || sink.next != c.end.Index+1 || (cursor.beyond > cursor.end.Index) != c.hole {
			t.Errorf("%s: %q up to %+v, beyond %d", name, got, cursor.end, cursor.beyond)
		}
	}
}
