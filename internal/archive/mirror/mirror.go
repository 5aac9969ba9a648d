// Package mirror copies an archive to another place, and encrypts it with the key of that place.
//
// A copy may run while the cluster writes, and may be repeated or interrupted. It takes only the
// objects that the target lacks or that can change, and reads each back. It changes nothing in the
// source, and deletes nothing that the target had. The target is complete after a copy during which
// no node ran.
package mirror

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"balsa/internal/archive/backup"
	"balsa/internal/archive/catalog"
	"balsa/internal/archive/claim"
	"balsa/internal/archive/inventory"
	"balsa/internal/archive/store"
)

// parallel is the number of objects that are on their way.
const parallel = 8

// ErrTarget means that the target must not be overwritten with the source.
var ErrTarget = errors.New("wrong target")

// Job is one copy of an archive.
type Job struct {
	From, To *store.Opened
	// Compare also reads the objects that the target has, and replaces those that differ.
	Compare bool
	// Bytes counts the bytes that were copied. It may be read while Run works.
	Bytes atomic.Int64

	mu     sync.Mutex // guards result
	result Result
}

// Result says what a Job did.
type Result struct {
	Copied, Present int64
	// Vanished counts the objects that the cluster deleted between their listing and their copy.
	Vanished int64
	// Damaged has an error for each object that the source cannot decrypt. The target lacks them.
	Damaged []error
	// Foreign are the names at the top of the source that belong to no archive, and were left out.
	Foreign []string
	// InUse is set if a node may have written to the source since the copy began.
	InUse bool
}

// Run copies the archive. Call it once.
func (j *Job) Run(ctx context.Context) (Result, error) {
	err := j.run(ctx)
	return j.result, err
}

// run copies an object before those that name it: the leases are read first and written last, and
// the backup is listed before the segments.
func (j *Job) run(ctx context.Context) error {
	var heads heads
	err := backup.Retry(ctx, func() (err error) {
		heads, err = j.begin(ctx)
		return err
	})
	if err != nil {
		return err
	}
	folders := []string{backup.Root, catalog.Root}
	top, err := list(ctx, j.From, "")
	if err != nil {
		return err
	}
	j.result.Foreign = slices.DeleteFunc(top, func(name string) bool {
		name = strings.TrimSuffix(name, "/")
		return slices.Contains(folders, name) || name == claim.Name || name == startedName || name == leasesFolder
	})
	for _, folder := range folders {
		copies, ctx := errgroup.WithContext(ctx)
		copies.SetLimit(parallel + 1) // one lists
		copies.Go(func() error { return j.copyFolder(ctx, copies, folder) })
		if err := copies.Wait(); err != nil {
			return err
		}
	}
	return backup.Retry(ctx, func() error { return j.finish(ctx, heads) })
}

// list returns the names in a folder, without the remains of uploads.
func list(ctx context.Context, s *store.Opened, folder string) (names []string, err error) {
	err = backup.Retry(ctx, func() error {
		names, err = s.List(ctx, folder)
		return err
	})
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ".tmp") }), err
}

// copyFolder starts the copies of all objects in a folder and below it.
func (j *Job) copyFolder(ctx context.Context, copies *errgroup.Group, folder string) error {
	names, err := list(ctx, j.From, folder)
	if err != nil {
		return err
	}
	present, err := list(ctx, j.To, folder)
	// The inventories come before the segments are listed, or they could promise later ones.
	names = slices.DeleteFunc(names, func(base string) bool {
		_, isInventory := inventory.ParseName(base)
		if isInventory && err == nil {
			err = j.copyObject(ctx, path.Join(folder, base), slices.Contains(present, base))
		}
		return isInventory
	})
	for i := 0; i < len(names) && err == nil; i++ {
		name := path.Join(folder, names[i])
		_, isPresent := slices.BinarySearch(present, names[i])
		switch {
		case strings.HasSuffix(names[i], "/"):
			err = j.copyFolder(ctx, copies, name)
		case isPresent && neverChanges(name) && !j.Compare:
			j.note(func(r *Result) { r.Present++ })
		default:
			copies.Go(func() error { return j.copyObject(ctx, name, isPresent) })
			err = ctx.Err()
		}
	}
	return err
}

// neverChanges reports whether an object is a segment, or lies in the folder of an hour.
func neverChanges(name string) bool {
	_, err := time.Parse("2006-01-02T15Z", path.Base(path.Dir(name)))
	return strings.HasSuffix(name, ".segment") || err == nil && strings.HasPrefix(name, backup.Root+"/")
}

func (j *Job) note(change func(*Result)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.result)
}

// refuse returns an ErrTarget. It is an ErrSettings too, so nothing tries again.
func refuse(format string, args ...any) error {
	return refusal(fmt.Sprintf(format, args...))
}

type refusal string

func (r refusal) Error() string { return string(r) }

func (refusal) Is(kind error) bool { return kind == ErrTarget || kind == store.ErrSettings }
