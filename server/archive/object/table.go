package object

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"

	"balsa/internal/wire"
	"balsa/server/platform/store"
)

const (
	tableMagic     = "balsaarc"
	tableHeaderLen = len(tableMagic) + 4 + checksumLen
	// maxTableBytes bounds the memory for the table of an object from a store. A snapshot's table
	// has the state of a partition, which may have nearly that size.
	maxTableBytes = 3 << 30
)

// AppendTable appends a table with its header: a magic, its length and its checksum.
func AppendTable(b []byte, table wire.Message) []byte {
	start := len(b)
	b = wire.Append(append(append(b, tableMagic...), make([]byte, 4+checksumLen)...), table)
	header, body := b[start+len(tableMagic):], b[start+tableHeaderLen:]
	binary.BigEndian.PutUint32(header, uint32(len(body)))
	binary.BigEndian.PutUint32(header[4:], tableChecksum(body))
	return b
}

func tableChecksum(body []byte) uint32 {
	return crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))
}

// ReadTable reads a table that AppendTable wrote, and returns its checksum and its size with the
// header. An invalid table is store.ErrDamaged.
func ReadTable(r io.Reader, table wire.Message) (checksum uint32, size int64, err error) {
	header := make([]byte, tableHeaderLen)
	if err := ReadFull(r, header); err != nil {
		return 0, 0, err
	}
	length, checksum := int64(binary.BigEndian.Uint32(header[len(tableMagic):])), binary.BigEndian.Uint32(header[len(tableMagic)+4:])
	if string(header[:len(tableMagic)]) != tableMagic || length > maxTableBytes {
		return 0, 0, fmt.Errorf("%w: there is no table where one should begin", store.ErrDamaged)
	}
	var body bytes.Buffer // grows with the bytes that come, not with the length that the header claims
	if _, err := body.ReadFrom(io.LimitReader(r, length)); err != nil {
		return 0, 0, err
	}
	if got := tableChecksum(body.Bytes()); got != checksum || int64(body.Len()) != length {
		return 0, 0, fmt.Errorf("%w: its table has %d bytes with checksum %08x, want %d with %08x", store.ErrDamaged, body.Len(), got, length, checksum)
	}
	if err := wire.Decode(body.Bytes(), table); err != nil {
		return 0, 0, fmt.Errorf("%w: its table cannot be read, perhaps because a later release wrote it: %w", store.ErrDamaged, err)
	}
	return checksum, int64(tableHeaderLen) + length, nil
}

// TableStarts yields the positions at which a table could begin that ends with b, the last first.
func TableStarts(b []byte) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at := len(b); ; {
			if at = bytes.LastIndex(b[:at], []byte(tableMagic)); at < 0 {
				return
			}
			rest := len(b) - at - tableHeaderLen
			if rest >= 0 && int64(binary.BigEndian.Uint32(b[at+len(tableMagic):])) == int64(rest) && !yield(at) {
				return
			}
		}
	}
}

// ReadFull fills p from an object. An object that ends before is store.ErrDamaged. A connection
// that breaks is not, although io.ReadFull has the same error for both.
func ReadFull(r io.Reader, p []byte) error {
	for len(p) > 0 {
		n, err := r.Read(p)
		if p = p[n:]; len(p) > 0 && errors.Is(err, io.EOF) {
			return fmt.Errorf("%w: it ends too early", store.ErrDamaged)
		}
		if len(p) > 0 && err != nil {
			return err
		}
	}
	return nil
}
