package store

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

// ReadAt fills p with the bytes of an object from byte from on. An object that ends before is
// ErrDamaged.
func ReadAt(ctx context.Context, s Store, name string, from int64, p []byte) error {
	body, size, err := s.Get(ctx, name, from, int64(len(p)))
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	if end := from + int64(len(p)); size < end {
		return fmt.Errorf("%w: %s has %d bytes, want at least %d", ErrDamaged, name, size, end)
	}
	if _, err := io.ReadFull(body, p); err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	return nil
}

// ReadAll returns an object. One with more than limit bytes is ErrDamaged.
func ReadAll(ctx context.Context, s Store, name string, limit int64) ([]byte, error) {
	body, size, err := s.Get(ctx, name, 0, ToEnd)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	if size > limit {
		return nil, fmt.Errorf("%w: %s has %d bytes, want at most %d", ErrDamaged, name, size, limit)
	}
	p := make([]byte, size)
	if _, err := io.ReadFull(body, p); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return p, nil
}

// PutChecked stores an object, reads it back and compares the checksums. So it does not depend on
// the store's word, nor on checksum headers, which many stores ignore or refuse.
func PutChecked(ctx context.Context, s Store, name string, body io.Reader, size int64) error {
	table := crc32.MakeTable(crc32.Castagnoli)
	sent, stored := crc32.New(table), crc32.New(table)
	if err := s.Put(ctx, name, io.TeeReader(body, sent), size); err != nil {
		return err
	}
	back, _, err := s.Get(ctx, name, 0, ToEnd)
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("%w: the store confirmed %s, but does not have it", ErrDamaged, name)
	}
	if err != nil {
		return err
	}
	defer func() { _ = back.Close() }()
	n, err := io.CopyBuffer(stored, io.LimitReader(back, size+1), make([]byte, min(size+1, 256<<10)))
	if err != nil {
		return fmt.Errorf("read %s back: %w", name, err)
	}
	if n != size || stored.Sum32() != sent.Sum32() {
		return fmt.Errorf("%w: the store confirmed %s with %d bytes and checksum %08x, but has %d bytes and %08x",
			ErrDamaged, name, size, sent.Sum32(), n, stored.Sum32())
	}
	return nil
}
