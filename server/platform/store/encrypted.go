package store

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
)

// An age file is a header, a nonce, and chunks that each end with a tag: age-encryption.org/v1.
const (
	nonceSize   = 16
	tagSize     = 16
	chunkSize   = 64 << 10
	sealedChunk = chunkSize + tagSize
	// maxHead limits the header with its nonce. One post-quantum recipient needs under 2 KiB.
	maxHead = 16 << 10
)

// encrypted stores each object as one age file. Names are not encrypted.
type encrypted struct {
	Store // has the ciphertext
	key   *key
	ends  endsCache
}

func newEncrypted(below Store, k *key) *encrypted { return &encrypted{Store: below, key: k} }

func (e *encrypted) Put(ctx context.Context, name string, body io.Reader, size int64) error {
	sealed, err := age.EncryptReader(body, e.key.recipient)
	if err != nil {
		return fmt.Errorf("encrypt %s: %w", name, err)
	}
	defer e.ends.forget(name)
	chunks := max(1, (size+chunkSize-1)/chunkSize)
	return e.Store.Put(ctx, name, sealed, e.key.headSize+size+chunks*tagSize)
}

func (e *encrypted) Delete(ctx context.Context, name string) error {
	defer e.ends.forget(name)
	return e.Store.Delete(ctx, name)
}

func (e *encrypted) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	if from != 0 || length != ToEnd {
		return e.getRange(ctx, name, from, length)
	}
	body, sealedSize, err := e.Store.Get(ctx, name, 0, ToEnd)
	if err != nil {
		return nil, 0, err
	}
	r := &plaintext{store: e, name: name, source: TrackedBody{ReadCloser: body}}
	size, err := r.openWhole(sealedSize)
	if err != nil {
		_ = body.Close()
		return nil, 0, r.explain(err)
	}
	return r, size, nil
}

// layout says where the parts of an age file are.
type layout struct {
	head   int64 // the size of the header and the nonce
	sealed int64 // the size of the file
	size   int64 // the size of the plaintext
	chunks int64
}

// parseLayout finds the layout from the start and the size of a file. It authenticates nothing.
func parseLayout(start []byte, sealedSize int64) (layout, error) {
	if !bytes.HasPrefix(start, []byte("age-encryption.org/")) {
		return layout{}, errors.New("it is not an age file: if it was written without a key, read it without one")
	}
	header, err := age.ExtractHeader(bytes.NewReader(start[:min(len(start), maxHead)]))
	if err != nil {
		return layout{}, err
	}
	l := layout{head: int64(len(header)) + nonceSize, sealed: sealedSize}
	payload := sealedSize - l.head
	l.chunks = (payload + sealedChunk - 1) / sealedChunk
	l.size = payload - l.chunks*tagSize
	if l.head > int64(len(start)) || payload < tagSize || l.chunks > 1 && l.size <= (l.chunks-1)*chunkSize {
		return layout{}, fmt.Errorf("no age file has %d bytes: it is truncated", sealedSize)
	}
	return l, nil
}

// chunkStart returns the position of a chunk in the file.
func (l layout) chunkStart(chunk int64) int64 { return min(l.head+chunk*sealedChunk, l.sealed) }

// plaintext is the body of a Get. It returns authenticated bytes only.
type plaintext struct {
	store     *encrypted
	name      string
	source    TrackedBody // of the ciphertext; a broken connection is no damaged object
	decrypted io.Reader
	left      int64
	err       error
}

func (r *plaintext) openWhole(sealedSize int64) (int64, error) {
	buffered := bufio.NewReaderSize(&r.source, maxHead)
	start, err := buffered.Peek(int(min(sealedSize, maxHead)))
	if err != nil {
		return 0, err
	}
	l, err := parseLayout(start, sealedSize)
	if err != nil {
		return 0, err
	}
	if r.decrypted, err = age.Decrypt(buffered, r.store.key.identities...); err != nil {
		return 0, err
	}
	if r.left = l.size; l.size == 0 {
		return 0, r.checkEnd()
	}
	return l.size, nil
}

// checkEnd fails unless the plaintext ends here.
func (r *plaintext) checkEnd() error {
	_, err := io.ReadFull(r.decrypted, make([]byte, 1))
	switch {
	case errors.Is(err, io.EOF):
		return nil
	case err == nil:
		return errors.New("it is longer than its size")
	}
	return err
}

func (r *plaintext) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err := r.decrypted.Read(p[:min(int64(len(p)), r.left)])
	r.left -= int64(n)
	switch {
	case r.left == 0:
		// A file that is cut between two chunks has a valid size. A caller that reads just that
		// many bytes would not see an error after them, so the last read fails as a whole.
		err = r.checkEnd()
	case errors.Is(err, io.EOF):
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		r.err = r.explain(err)
		return 0, r.err
	}
	return n, nil
}

func (r *plaintext) Close() error { return r.source.Close() }

func (r *plaintext) explain(err error) error {
	if r.source.Err != nil {
		return r.source.Err
	}
	return r.store.explain(r.name, err)
}

// explain turns an error of age into ErrSettings or ErrDamaged.
func (e *encrypted) explain(name string, err error) error {
	if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
		return fmt.Errorf("decrypt %s: %w: no key in %s fits: add the key with which the archive was written",
			name, ErrSettings, e.key.file)
	}
	return fmt.Errorf("decrypt %s: %w: %s", name, ErrDamaged, err.Error()) // hides an io.EOF
}
