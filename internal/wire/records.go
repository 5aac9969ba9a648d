package wire

import "fmt"

// RecordKind returns the kind of the coordinator's record in d, and consumes nothing. A record
// begins with a byte for its kind and one for its version. Another version than want is an error,
// which begins with subject. If the record is too short, d fails.
func RecordKind(d *Decoder, subject string, want byte) (byte, error) {
	peek := *d
	kind, version := peek.U8(), peek.U8()
	if peek.Err == nil && version != want {
		return 0, fmt.Errorf("%s record of kind %d has version %d, this release reads %d", subject, kind, version, want)
	}
	d.Err = peek.Err
	return kind, nil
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
