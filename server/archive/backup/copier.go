package backup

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

	"balsa/server/archive/lease"
	"balsa/server/archive/tier"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// copyConcurrency is the number of objects that are on their way.
const copyConcurrency = 8

// errCopyTarget means that the target must not be overwritten with the source.
var errCopyTarget = errors.New("wrong target")

// Copier copies an archive to another place, and encrypts it with the key of that place.
//
// A copy may run while the cluster writes, and may be repeated or interrupted. It takes only the
// objects that the target lacks or that can change, and reads each back. It changes nothing in the
// source, and deletes nothing that the target had. The target is complete after a copy during which
// no node ran.
type Copier struct {
	From, To *store.Opened
	// Compare also reads the objects that the target has, and replaces those that differ.
	Compare bool
	// Bytes counts the bytes that were copied. It may be read while Run works.
	Bytes atomic.Int64

	mu     sync.Mutex // guards result
	result CopyResult
}

// CopyResult says what a Copier did.
type CopyResult struct {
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
func (j *Copier) Run(ctx context.Context) (CopyResult, error) {
	err := j.run(ctx)
	return j.result, err
}

// run copies an object before those that name it: the leases are read first and written last, and
// the backup is listed before the segments.
func (j *Copier) run(ctx context.Context) error {
	var heads archiveHeads
	err := Retry(ctx, func() (err error) {
		heads, err = j.begin(ctx)
		return err
	})
	if err != nil {
		return err
	}
	folders := []string{Root, catalog.Root}
	top, err := listComplete(ctx, j.From, "")
	if err != nil {
		return err
	}
	j.result.Foreign = slices.DeleteFunc(top, func(name string) bool {
		name = strings.TrimSuffix(name, "/")
		return slices.Contains(folders, name) || name == lease.ClaimName || name == startedName ||
			name == lease.LeasesFolder
	})
	for _, folder := range folders {
		copies, ctx := errgroup.WithContext(ctx)
		copies.SetLimit(copyConcurrency + 1) // one lists
		copies.Go(func() error { return j.copyFolder(ctx, copies, folder) })
		if err := copies.Wait(); err != nil {
			return err
		}
	}
	return Retry(ctx, func() error { return j.finish(ctx, heads) })
}

// listComplete returns the names in a folder, without the remains of uploads.
func listComplete(ctx context.Context, s *store.Opened, folder string) (names []string, err error) {
	err = Retry(ctx, func() error {
		names, err = s.List(ctx, folder)
		return err
	})
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ".tmp") }), err
}

// copyFolder starts the copies of all objects in a folder and below it.
func (j *Copier) copyFolder(ctx context.Context, copies *errgroup.Group, folder string) error {
	names, err := listComplete(ctx, j.From, folder)
	if err != nil {
		return err
	}
	present, err := listComplete(ctx, j.To, folder)
	// The inventories come before the segments are listed, or they could promise later ones.
	names = slices.DeleteFunc(names, func(base string) bool {
		_, isInventory := tier.ParseInventoryName(base)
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
			j.note(func(r *CopyResult) { r.Present++ })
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
	return strings.HasSuffix(name, ".segment") || err == nil && strings.HasPrefix(name, Root+"/")
}

func (j *Copier) note(change func(*CopyResult)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.result)
}

// refuseTarget returns an errCopyTarget. It is an ErrSettings too, so nothing tries again.
func refuseTarget(format string, args ...any) error {
	return targetError(fmt.Sprintf(format, args...))
}

type targetError string

func (r targetError) Error() string { return string(r) }

func (targetError) Is(kind error) bool { return kind == errCopyTarget || kind == store.ErrSettings }
