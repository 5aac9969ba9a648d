package batch

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// The pools reuse decoders, because their tables and windows are expensive to allocate. A decoder
// in a pool holds no data of a batch.
var (
	gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}
	lz4Readers  = sync.Pool{New: func() any { return lz4.NewReader(nil) }}
	zstdReaders = sync.Pool{New: func() any {
		// Without concurrency the decoder has no goroutines, so the pool may drop it.
		d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxWindow(maxZstdWindow))
		if err != nil {
			panic("batch: zstd options: " + err.Error())
		}
		return d
	}}
)

// inflater is a reader of the decompressed payload. Beyond its limit it returns ErrTooLarge.
type inflater struct {
	src     bytes.Reader
	r       io.Reader
	codec   Codec
	left    int64 // bytes until the limit
	release func()
	// narrowed says that a zstd frame is read with a smaller window than it asks for. read counts
	// the decompressed bytes.
	narrowed bool
	read     int64
}

// newInflater starts to decompress src. The caller calls close once.
func newInflater(c Codec, src []byte, limit int64) (*inflater, error) {
	f := &inflater{codec: c, left: limit}
	f.src.Reset(src)
	switch c {
	case CodecNone:
		f.r = &f.src
	case CodecGzip:
		z := gzipReaders.Get().(*gzip.Reader)
		f.release = func() { gzipReaders.Put(z) }
		if err := z.Reset(&f.src); err != nil {
			f.close()
			return nil, fmt.Errorf("%w: gzip: %w", ErrInvalidRecord, err)
		}
		f.r = z
	case CodecSnappy:
		s := snappyReaders.Get().(*snappyReader)
		s.reset(src, limit)
		f.release = func() { s.reset(nil, 0); snappyReaders.Put(s) }
		f.r = s
	case CodecLZ4:
		z := lz4Readers.Get().(*lz4.Reader)
		z.Reset(&f.src)
		f.release = func() { z.Reset(nil); lz4Readers.Put(z) }
		f.r = z
	case CodecZstd:
		z := zstdReaders.Get().(*zstd.Decoder)
		f.release = func() { _ = z.Reset(nil); zstdReaders.Put(z) }
		var frames io.Reader = &f.src
		if header, skip := narrowZstd(src); header != nil {
			f.src.Reset(src[skip:])
			frames, f.narrowed = io.MultiReader(bytes.NewReader(header), &f.src), true
		}
		if err := z.Reset(frames); err != nil {
			f.close()
			return nil, f.wrap(err)
		}
		f.r = z
	default:
		return nil, fmt.Errorf("%w: %d", ErrUnsupportedCodec, int8(c))
	}
	return f, nil
}

func (f *inflater) close() {
	if f.release != nil {
		f.release()
	}
	f.release, f.r = nil, nil
}

func (f *inflater) Read(p []byte) (int, error) {
	if f.left <= 0 {
		var one [1]byte
		if n, err := f.r.Read(one[:]); n == 0 {
			return 0, f.wrap(err)
		}
		return 0, fmt.Errorf("%w: inflates beyond the limit", ErrTooLarge)
	}
	n, err := f.r.Read(p[:min(int64(len(p)), f.left)])
	f.left -= int64(n)
	f.read += int64(n)
	return n, f.wrap(err)
}

// wrap turns a decoder's error into ErrTooLarge or ErrInvalidRecord. io.EOF stays: it is the
// regular end.
func (f *inflater) wrap(err error) error {
	switch {
	case err == nil || errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF):
		return err
	case errors.Is(err, ErrTooLarge), errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return fmt.Errorf("%w: %s: %w", ErrTooLarge, f.codec, err)
	case f.narrowed && f.read >= maxZstdWindow-maxZstdBlock: // clients split a batch after this error
		return fmt.Errorf("%w: %s: the batch needs a window above %d bytes: %w", ErrTooLarge, f.codec, maxZstdWindow, err)
	default:
		return fmt.Errorf("%w: %s: %w", ErrInvalidRecord, f.codec, err)
	}
}

// Decompress returns the decompressed form of src. The error is ErrTooLarge if that has more than
// limit bytes, and ErrInvalidRecord if src is malformed. Memory grows with the bytes decompressed,
// not with the size that src claims, except for zstd's window of up to 8 MiB.
func Decompress(c Codec, src []byte, limit int64) ([]byte, error) {
	f, err := newInflater(c, src, limit)
	if err != nil {
		return nil, err
	}
	defer f.close()
	var out bytes.Buffer
	if _, err := out.ReadFrom(f); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}
