package catalog

import (
	"fmt"

	"balsa/internal/wire"
)

// envelopeVersion is the first byte of a partition's state with a catalog. States without one begin
// with the version of the partition's own format, which is below 128.
const envelopeVersion = 128

// Join returns the state of a partition with its catalog. A partition that has never used an
// archive keeps its state as it is.
func Join(c *Catalog, state []byte) []byte {
	if c.IsZero() {
		return state
	}
	return append(wire.Append([]byte{envelopeVersion}, c), state...)
}

// Split is the inverse of Join.
func Split(b []byte) (c *Catalog, state []byte, err error) {
	c = new(Catalog)
	if len(b) == 0 || b[0] != envelopeVersion {
		return c, b, nil
	}
	d := wire.Decoder{B: b[1:]}
	if c.Fields(d.Fields()); d.Err != nil {
		return nil, nil, fmt.Errorf("list of archived segments: %w", d.Err)
	}
	return c, d.B, nil
}

// Fields implements wire.Message. It changes nothing while it writes.
func (c *Catalog) Fields(f *wire.Fields) {
	const leastSegment, leastReleased = 19, 11
	wire.ListOrNil(f, &c.Segments, leastSegment, func(s *Segment) {
		if s.fields(f); f.Reading() {
			c.Bytes += s.Bytes
		}
	})
	epochFields(f, &c.Epochs)
	wire.Int(f, &c.LocalStart)
	wire.ListOrNil(f, &c.Released, leastReleased, func(r *Released) {
		r.fields(f)
		wire.Int(f, &r.Time)
	})
	wire.Uint(f, &c.Retractions)
	c.Backup.fields(f)
}

func (o *Object) fields(f *wire.Fields) {
	wire.Int(f, &o.Base)
	wire.Int(f, &o.Epoch)
	wire.Fixed64(f, &o.Nonce)
}

func (s *Segment) fields(f *wire.Fields) {
	s.Object.fields(f)
	wire.Int(f, &s.Next)
	wire.Int(f, &s.MaxTimestamp)
	wire.Int(f, &s.Uploaded)
	wire.Int(f, &s.Bytes)
	wire.Uint(f, &s.TableBytes)
	wire.Fixed32(f, &s.Checksum)
}

func epochFields(f *wire.Fields, epochs *[]EpochStart) {
	wire.ListOrNil(f, epochs, 2, func(e *EpochStart) {
		wire.Int(f, &e.Epoch)
		wire.Int(f, &e.Offset)
	})
}

func (m *Mark) fields(f *wire.Fields) {
	wire.Uint(f, &m.Archive)
	wire.Uint(f, &m.Index)
	wire.Int(f, &m.Next)
	wire.Int(f, &m.Time)
	wire.Int(f, &m.SnapshotTime)
	wire.Int(f, &m.SnapshotBytes)
	wire.Int(f, &m.BytesSince)
	wire.Uint(f, &m.Retractions)
}
