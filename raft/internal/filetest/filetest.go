// Package filetest damages files in tests.
package filetest

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"testing"
)

// Content returns that of a file.
func Content(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Overwrite changes a file in place, as a disk does.
func Overwrite(t *testing.T, path string, content []byte) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Write(content)
	if err := errors.Join(err, f.Truncate(int64(len(content))), f.Close()); err != nil {
		t.Fatal(err)
	}
}

// DamageOnce returns a copy of a file with a flipped bit or a zeroed page, or a shorter one. Most flips hit
// the first bytes of a page, or lie near bytes that are not zero.
func DamageOnce(random *rand.Rand, good []byte) []byte {
	b, at := bytes.Clone(good), random.IntN(len(good))
	for b[at] == 0 {
		at = random.IntN(len(b))
	}
	page := at &^ 4095
	switch random.IntN(12) {
	case 0:
		return b[:at]
	case 1:
		clear(b[page:min(page+4096, len(b))])
		return b
	case 2, 3, 4, 5:
		at = page + random.IntN(96)
	default:
		at += random.IntN(4)
	}
	b[at%len(b)] ^= 1 << random.IntN(8)
	return b
}

// Trials returns the number of trials of a random test: a twentieth with -short.
func Trials(long int) int {
	if testing.Short() {
		return long / 20
	}
	return long
}
