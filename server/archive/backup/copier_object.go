package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"

	"balsa/server/platform/store"
)

// cleanupTimeout limits the deletion of a failed copy.
const cleanupTimeout = 5 * time.Second

// copyObject copies an object below backup or segments. present says whether the target has it.
func (j *Copier) copyObject(ctx context.Context, name string, present bool) error {
	if present && neverChanges(name) {
		same, err := j.isSame(ctx, name)
		if same {
			j.note(func(r *CopyResult) { r.Present++ })
		}
		if same || err != nil {
			return err
		}
	}
	var from sourceObject
	err := Retry(ctx, func() error { return j.transfer(ctx, name, &from) })
	if err != nil && !present && from.size > 0 {
		// The object may be there unchecked, and the next copy would skip it.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		_ = j.To.Delete(ctx, name)
	}
	switch {
	case err == nil:
		j.Bytes.Add(from.size)
		j.note(func(r *CopyResult) { r.Copied++ })
	case errors.Is(from.Err, store.ErrNotFound):
		j.note(func(r *CopyResult) { r.Vanished++ })
	case errors.Is(from.Err, store.ErrDamaged):
		j.note(func(r *CopyResult) { r.Damaged = append(r.Damaged, from.Err) })
	default:
		return fmt.Errorf("copy %s: %w", name, err)
	}
	return nil
}

// sourceObject is an object of the source. Its Err is that of the Get or of a read, never the
// target's.
type sourceObject struct {
	store.TrackedBody
	size int64
}

// transfer does not let the store make the copy, because only the size of that would be checked.
func (j *Copier) transfer(ctx context.Context, name string, from *sourceObject) error {
	body, size, err := j.From.Get(ctx, name, 0, store.ToEnd)
	if from.Err = err; err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	from.ReadCloser, from.size = body, size
	return store.PutChecked(ctx, j.To, name, from, size)
}

// isSame reports whether both places have an object, with the same plain text.
func (j *Copier) isSame(ctx context.Context, name string) (bool, error) {
	var sums [2]string
	for i, s := range []*store.Opened{j.From, j.To} {
		err := Retry(ctx, func() error {
			body, _, err := s.Get(ctx, name, 0, store.ToEnd)
			if err != nil {
				return err
			}
			defer func() { _ = body.Close() }()
			sum := sha256.New()
			_, err = io.Copy(sum, body)
			sums[i] = string(sum.Sum(nil))
			return err
		})
		if store.IsLoss(err) {
			return false, nil
		}
		if err != nil {
			return false, fmt.Errorf("compare %s: %w", name, err)
		}
	}
	return sums[0] == sums[1], nil
}
