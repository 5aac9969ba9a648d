package share

import (
	"fmt"
	"iter"
	"math"
)

// The latest versions of a Change and of a snapshot end with an extension:
//
//   - a uvarint: HighFrom
//   - a uvarint: the number of Charges
//   - each Charge: its key as a uvarint, At as a varint relative to the previous one, Until as a
//     varint relative to At, and its count as a uvarint

// chargeBytes is the smallest size of an encoded Charge.
const chargeBytes = 4

// version writes the latest version if the extension is needed, and else the one before.
func (e *runEncoder) version(latest byte, highFrom Offset, charges int) (extended bool) {
	if extended = highFrom != 0 || charges > 0; !extended {
		latest--
	}
	e.U8(latest)
	return extended
}

func (e *runEncoder) extension(highFrom Offset, n int, all iter.Seq[Charge]) {
	e.Uvarint(uint64(highFrom))
	e.Uvarint(uint64(n))
	at := int64(0)
	for c := range all {
		e.Uvarint(c.Key)
		e.Varint(c.At - at)
		e.Varint(c.Until - c.At)
		e.Uvarint(uint64(c.Count))
		at = c.At
	}
}

func (d *runDecoder) extension() (highFrom Offset, all []Charge) {
	highFrom = d.offset()
	at := int64(0)
	for range d.Count(chargeBytes) {
		c := Charge{Key: d.Uvarint()}
		at += d.Varint()
		c.At, c.Until = at, at+d.Varint()
		count := d.Uvarint()
		if count > math.MaxInt32 {
			d.Fail(fmt.Errorf("a charge of %d deliveries", count))
		}
		if d.Err != nil {
			return 0, nil
		}
		c.Count = int32(count)
		all = append(all, c)
	}
	return highFrom, all
}
