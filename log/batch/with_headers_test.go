package batch

import (
	"errors"
	"testing"
)

func TestWithHeaders(t *testing.T) {
	add := func(present []RecordHeader) []RecordHeader {
		return append(present[:len(present):len(present)], RecordHeader{Key: []byte("new")})
	}
	for _, codec := range []Codec{CodecNone, CodecGzip, CodecSnappy, CodecLZ4, CodecZstd} {
		old := []RecordHeader{{Key: []byte("old")}}
		records := []Record{{Timestamp: 9, Key: []byte{}}, {Timestamp: 5, Headers: old}}
		options := BuildOptions{Codec: codec, Transactional: true, Producer: &Producer{ID: 1, Epoch: 2, Sequence: 3}}
		b, _ := BuildRecords(records, options)
		for i := range records {
			records[i].Headers = add(records[i].Headers)
		}
		want, _ := BuildRecords(records, options)
		if got, err := b.WithHeaders(DefaultMaxInflate, add); err != nil || string(got) != string(want) {
			t.Errorf("%s: got %x, %v, want %x", codec, got, err, want)
		}
		if _, err := b.WithHeaders(25, add); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s: beyond the limit, got %v", codec, err)
		}
	}
}
