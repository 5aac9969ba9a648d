package history

import (
	"bytes"
	"iter"
	"strings"
)

// A value is its record's ID between two marks, some filling, and the marked ID again. So a reader
// can verify it, and a disk can tell which records it has, even if a write ends inside one ID.
const (
	opening = "<<{"
	closing = "}>>"
)

// Value returns the value of the record with an ID, with some bytes of filling.
func Value(id string, filling int) []byte {
	marked := opening + id + closing
	return []byte(marked + strings.Repeat(id, filling/len(id)) + marked)
}

// IDOf returns the ID in a value, or Changed.
func IDOf(value []byte) string {
	for id := range IDsIn(value) {
		filling := len(value) - 2*len(opening+id+closing)
		if id != "" && filling >= 0 && bytes.Equal(value, Value(id, filling)) {
			return id
		}
		break
	}
	return Changed
}

// IDsIn finds the IDs of all values that are part of b, uncompressed.
func IDsIn(b []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		for {
			_, rest, found := bytes.Cut(b, []byte(opening))
			if !found {
				return
			}
			const longest = 64
			if id, _, found := bytes.Cut(rest[:min(len(rest), longest)], []byte(closing)); found && !yield(string(id)) {
				return
			}
			b = rest
		}
	}
}
