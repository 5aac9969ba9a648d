package batch

import "fmt"

// WithHeaders returns a copy of b in which each record has the headers that edit returns for its
// present ones. These are valid only during the call. The copy has the same codec, offsets, timestamps
// and producer. ErrTooLarge means that the records of b or of the copy have more than limit bytes.
func (b Batch) WithHeaders(limit int64, edit func([]RecordHeader) []RecordHeader) (Batch, error) {
	r := b.Records(limit)
	defer r.Close()
	h := r.header
	out := append(make(Batch, 0, len(b)+len(b)/8+32), b[:HeaderLen]...)
	for r.Next() {
		rec := r.rec
		rec.Headers = edit(rec.Headers)
		out = appendRecord(out, rec, rec.Timestamp-h.BaseTimestamp, int32(rec.Offset-h.BaseOffset))
		if int64(len(out)-HeaderLen) > limit {
			return nil, fmt.Errorf("%w: with the new headers, it has more than %d bytes", ErrTooLarge, limit)
		}
	}
	if r.err != nil {
		return nil, r.err
	}
	if h.Codec() != CodecNone {
		payload, err := Compress(h.Codec(), out[HeaderLen:])
		if err != nil {
			return nil, err
		}
		out = append(out[:HeaderLen:HeaderLen], payload...)
	}
	out.seal()
	return out, nil
}
