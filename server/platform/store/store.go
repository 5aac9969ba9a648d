// Package store keeps objects outside the cluster: in a bucket of S3 or of a store like it, or in a
// folder. It needs only PUT, ranged GET, LIST and DELETE, which all such stores have.
package store

import (
	"context"
	"errors"
	"io"
)

// Store is a set of objects. A name has parts that are separated by slashes, like a relative path.
// All methods may be called concurrently. They fail if the store makes no progress for some time,
// even if ctx has no deadline.
type Store interface {
	// Put stores the size bytes of body, durably. Nobody sees a part of an object. It reads body
	// once, and not after it has returned. After an error the object may or may not exist.
	Put(ctx context.Context, name string, body io.Reader, size int64) error
	// Get reads length bytes of an object from byte from on, or fewer if the object ends before.
	// With ToEnd it reads the rest. It also returns the size of the whole object. The caller closes
	// body.
	Get(ctx context.Context, name string, from, length int64) (body io.ReadCloser, size int64, err error)
	// List returns the sorted base names of the objects and folders in a folder; "" is the top. The
	// name of a folder ends with a slash. A folder without objects does not exist: its list is
	// empty.
	List(ctx context.Context, folder string) ([]string, error)
	// Delete deletes an object. It is no error if there is none.
	Delete(ctx context.Context, name string) error
}

// ToEnd is the length with which Get reads to the end of an object.
const ToEnd = -1

var (
	// ErrNotFound means that the store answered, and has no such object.
	ErrNotFound = errors.New("no such object")
	// ErrSettings means that the settings are wrong, so that trying again does not help: the bucket
	// or the folder does not exist, or the store refuses the credentials.
	ErrSettings = errors.New("wrong settings of the archive")
	// ErrFull means that the store has no room for an object. Deletions still work.
	ErrFull = errors.New("the store is full")
	// ErrDamaged means that an object does not have the bytes that were written.
	ErrDamaged = errors.New("damaged object")
)

// fullRemedy ends an ErrFull.
const fullRemedy = "add space or raise its limit, or shorten the retention of tiered topics and backup-retention"

// IsLoss reports whether err says that an object is gone or damaged.
func IsLoss(err error) bool { return errors.Is(err, ErrNotFound) || errors.Is(err, ErrDamaged) }
