package store

import (
	"bytes"
	"context"
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"
)

// writesPerName is how often a Series overwrites one object. Versioned buckets keep every write,
// and some allow only 1,000 versions of an object.
const writesPerName = 500

// Series is an object that changes often. It has the names Base, Base.1, Base.2 and so on: it moves
// to the next name after many writes, and after a failed one. A reader lists the folder, and may
// find several names for a moment. A Series is not safe for concurrent use.
type Series struct {
	Store Store
	Base  string

	number, writes int    // of the name for the next write
	name           string // of the last write that has succeeded
}

// SeriesNumber returns the position of a name in the series with a base name.
func SeriesNumber(base, name string) (number int, ok bool) {
	suffix, found := strings.CutPrefix(name, base+".")
	number, err := strconv.Atoi(suffix)
	if found && err == nil && number > 0 {
		return number, true
	}
	return 0, name == base
}

// Name returns the name of the last successful write; "" if there was none.
func (s *Series) Name() string { return s.name }

// Resume continues a series of an earlier process. names are the base names in its folder.
func (s *Series) Resume(names []string) {
	for _, name := range names {
		if number, ok := SeriesNumber(path.Base(s.Base), name); ok {
			s.number = max(s.number, number)
		}
	}
}

// Put replaces the content. If that fails, it tries the next name once: the store may limit the
// versions of an object, or its writes per second.
func (s *Series) Put(ctx context.Context, content []byte) error {
	err := s.put(ctx, content)
	if err != nil && ctx.Err() == nil && !errors.Is(err, ErrFull) {
		err = s.put(ctx, content)
	}
	return err
}

func (s *Series) put(ctx context.Context, content []byte) error {
	name := s.Base
	if s.number > 0 {
		name += "." + strconv.Itoa(s.number)
	}
	err := s.Store.Put(ctx, name, bytes.NewReader(content), int64(len(content)))
	// A failed write may still land, and must not replace a later one.
	if s.writes++; err != nil || s.writes == writesPerName {
		s.number, s.writes = s.number+1, 0
	}
	if err == nil && name != s.name {
		s.name = name
		s.deleteOlder(ctx)
	}
	return err
}

// deleteOlder deletes the other names. It ignores errors, because the next move tries again.
func (s *Series) deleteOlder(ctx context.Context) {
	folder, own := path.Dir(s.Base), path.Base(s.name)
	names, _ := s.Store.List(ctx, folder)
	if !slices.Contains(names, own) { // readers would find none
		return
	}
	for _, name := range names {
		if _, ok := SeriesNumber(path.Base(s.Base), name); ok && name != own {
			_ = s.Store.Delete(ctx, folder+"/"+name)
		}
	}
}
