package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
)

// ErrExists means that Create found another object of that name.
var ErrExists = errors.New("the object exists")

// Backend is the Store below an Opened, which adds counting and encryption.
type Backend interface {
	Store
	// PutIfAbsent is Put, but fails with ErrExists if the name is taken. Of concurrent calls for one
	// name at most one succeeds. It fails with errors.ErrUnsupported if the store cannot promise
	// that; the object may then have been written.
	PutIfAbsent(ctx context.Context, name string, content []byte) error
}

// Create writes a small object without encryption, unless the name is taken: that is ErrExists. An
// object that already has this content counts as success, so a call can be repeated after an error.
//
// If exclusive is true, no concurrent Create with other content succeeds. Otherwise the store has
// no conditional write, and a concurrent Create may overwrite the object: the caller must wait,
// and read it back.
func (o *Opened) Create(ctx context.Context, name string, content []byte) (exclusive bool, err error) {
	// The look comes first in every store, because one that ignores the condition would overwrite.
	if _, err := o.holds(ctx, name, content); err != nil {
		return false, err
	}
	putErr := o.backend.PutIfAbsent(ctx, name, content)
	taken := errors.Is(putErr, ErrExists)
	if !taken && !errors.Is(putErr, errors.ErrUnsupported) {
		return putErr == nil, putErr
	}
	found, err := o.holds(ctx, name, content)
	if err != nil {
		return false, err
	}
	if taken && !found {
		return false, fmt.Errorf("create %s: the name was taken, but the object is gone: try again", name)
	}
	if found {
		return taken, nil
	}
	return false, o.Plain.Put(ctx, name, bytes.NewReader(content), int64(len(content)))
}

// holds reports whether an object exists. It fails with ErrExists if the object has other content.
func (o *Opened) holds(ctx context.Context, name string, content []byte) (bool, error) {
	stored, err := ReadAll(ctx, o.Plain, name, int64(len(content)))
	switch {
	case errors.Is(err, ErrNotFound):
		return false, nil
	case errors.Is(err, ErrDamaged), err == nil && !bytes.Equal(stored, content): // the first is a longer one
		return false, fmt.Errorf("create %s: %w", name, ErrExists)
	}
	return err == nil, err
}
