package network

import (
	"errors"
	"fmt"
	"io"

	"balsa/log"
	"balsa/server/kafka/handler"
)

// copyBuffer is the memory in bytes through which records are copied to a connection. It fills four
// TLS records, which fit into 64 KiB with their heads.
const copyBuffer = 64<<10 - 128

// A consumer that does not read its answer keeps the buffers. So if more than manyCopies are
// being written, further ones get just a small buffer, of smallCopyBuffer bytes.
const (
	manyCopies      = 512
	smallCopyBuffer = 8 << 10
)

// copiedRange is the mean length of file ranges below which they are copied, in bytes. Sending each by
// itself would take more time.
const copiedRange = 16 << 10

func smallRecords(r *handler.Reply) bool {
	var bytes, ranges int64
	for i := range r.Records {
		bytes += r.Records[i].Bytes
		ranges += int64(len(r.Records[i].Ranges))
	}
	return bytes < ranges*copiedRange
}

// copyWriter copies a response with its records to a connection: to one with TLS, or if the records
// are small. Otherwise they need no copy, see writeFrame.
type copyWriter struct {
	conn *conn
	buf  []byte
	n    int // how much of it is filled
}

func (c *conn) writeCopy(r *handler.Reply) error {
	size := len(r.Frame)
	for i := range r.Records {
		size += int(r.Records[i].Bytes)
	}
	most := copyBuffer
	if c.listener.copying.Add(1) > manyCopies {
		most = smallCopyBuffer
	}
	defer c.listener.copying.Add(-1)
	f := copyWriter{conn: c, buf: c.listener.buffers.Get(min(size, most))}
	defer func() { c.listener.buffers.Put(f.buf) }()
	from := 0
	for i, cut := range r.Cuts {
		if err := f.bytes(r.Frame[from:cut]); err != nil {
			return err
		}
		from = cut
		for _, piece := range r.Records[i].Ranges {
			if err := f.records(piece); err != nil {
				return err
			}
		}
	}
	if err := f.bytes(r.Frame[from:]); err != nil {
		return err
	}
	return f.flush()
}

func (f *copyWriter) bytes(b []byte) error {
	for len(b) > 0 {
		n := copy(f.buf[f.n:], b)
		b = b[n:]
		if err := f.filled(n); err != nil {
			return err
		}
	}
	return nil
}

func (f *copyWriter) records(r log.Range) error {
	for read := int64(0); read < r.Len; {
		free := f.buf[f.n:]
		free = free[:min(int64(len(free)), r.Len-read)]
		n, err := r.File.ReadAt(free, r.Pos+read)
		if n < len(free) {
			if err == nil || errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			r.Suspect()
			return fmt.Errorf("read records: %w", err)
		}
		read += int64(n)
		if err := f.filled(n); err != nil {
			return err
		}
	}
	return nil
}

// filled notes that n more bytes of the buffer are filled, and sends it when it is full.
func (f *copyWriter) filled(n int) error {
	if f.n += n; f.n < len(f.buf) {
		return nil
	}
	return f.flush()
}

func (f *copyWriter) flush() error {
	b := f.buf[:f.n]
	f.n = 0
	if len(b) <= tlsRecord || f.conn.tls == nil {
		return f.conn.writeBytes(b, false)
	}
	buffers, socket := &f.conn.listener.buffers, f.conn.below
	held := buffers.Get(64 << 10)
	defer buffers.Put(held)
	socket.hold(held)
	err := f.conn.writeBytes(b, false)
	return errors.Join(err, socket.release())
}
