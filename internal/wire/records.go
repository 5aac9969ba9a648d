package wire

import "fmt"

// EncodeRecord returns the bytes of a coordinator's record. fields is the record's layout.
func EncodeRecord[R any](fields func(*Fields) R) []byte {
	w := NewWriter(make([]byte, 0, 96))
	fields(&w.Fields)
	return w.B
}

// RecordDecoder reads a coordinator's record, which begins with a byte for its kind and one for its
// version. The caller reads the whole record between BeginRecord and EndRecord. A callback would
// move the decoder to the heap.
type RecordDecoder struct {
	Decoder
	Kind byte

	subject string
}

// BeginRecord finds the kind of the record in b, and consumes nothing. The decoder fails if the
// record has another version than want. Errors name the subject.
func BeginRecord(b []byte, subject string, want byte) RecordDecoder {
	peek := Decoder{B: b}
	kind, version := peek.U8(), peek.U8()
	d := RecordDecoder{Decoder{B: b}, kind, subject}
	if peek.Err != nil {
		d.Fail(peek.Err)
	} else if version != want {
		d.Fail(fmt.Errorf("it has version %d, this release reads %d", version, want))
	}
	return d
}

// EndRecord returns the record that was read from d, or an error if d has failed or has bytes left.
func EndRecord[R any](d *RecordDecoder, record R) (R, error) {
	if err := d.End(); err != nil {
		var none R
		return none, fmt.Errorf("decode %s record of kind %d: %w", d.subject, d.Kind, err)
	}
	return record, nil
}

// EncodeSnapshot returns a coordinator's snapshot, as ReplaySnapshot reads it. The function each must
// call add for every record. fields is their layout.
func EncodeSnapshot[R any](version byte, metadata uint64, fields func(R, *Fields) R, each func(add func(R))) []byte {
	e := Encoder{B: []byte{version}}
	e.Uvarint(metadata)
	w := NewWriter(nil)
	each(func(record R) {
		w.B = w.B[:0]
		fields(record, &w.Fields)
		e.Bytes(w.B)
	})
	return e.B
}

// ReplaySnapshot passes the records in a coordinator's snapshot to replay, and returns its metadata
// version. A snapshot has its own version, from 1 to newest, then the metadata version, and then
// the records, each after its length. nil is the empty snapshot. Errors name the subject.
func ReplaySnapshot(snapshot []byte, subject string, newest byte, replay func([]byte) error) (uint64, error) {
	if snapshot == nil {
		return 0, nil
	}
	d := Decoder{B: snapshot}
	if v := d.U8(); d.Err == nil && (v < 1 || v > newest) {
		return 0, fmt.Errorf("%s snapshot has version %d, this release reads %d", subject, v, newest)
	}
	metadata := d.Uvarint()
	for d.Err == nil && len(d.B) > 0 {
		if record := d.Take(d.Uvarint()); d.Err == nil {
			d.Err = replay(record)
		}
	}
	if err := d.End(); err != nil {
		return 0, fmt.Errorf("restore %s snapshot: %w", subject, err)
	}
	return metadata, nil
}
