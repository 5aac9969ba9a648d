package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"slices"
	"sync"

	"balsa/server/platform/store"
)

// Clause is one promise of store.Store, with a check. Check needs an empty store from store.Open
// or store.Wrap.
type Clause struct {
	Name  string
	Check func(context.Context, store.Store) error
}

// Contract returns the promises of all stores.
func Contract() []Clause {
	return []Clause{
		{"ranges", checkRanges},
		{"replace and delete", checkReplace},
		{"lists", checkLists},
		{"unusual names", checkUnusualNames},
		{"bad names", checkBadNames},
		{"size of the body", checkBodySize},
		{"ended context", checkEndedContext},
		{"concurrent use", checkConcurrentUse},
	}
}

// Bytes returns random bytes that depend only on size and seed.
func Bytes(size int, seed byte) []byte {
	p := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(p)
	return p
}

func put(ctx context.Context, s store.Store, name string, data []byte) error {
	return store.PutChecked(ctx, s, name, bytes.NewReader(data), int64(len(data)))
}

func wantRange(ctx context.Context, s store.Store, name string, data []byte, from, length int64) error {
	body, size, err := s.Get(ctx, name, from, length)
	if err != nil {
		return fmt.Errorf("%d bytes from %d: %w", length, from, err)
	}
	defer func() { _ = body.Close() }()
	want := data[min(from, int64(len(data))):]
	if length != store.ToEnd {
		want = want[:min(length, int64(len(want)))]
	}
	got, err := io.ReadAll(body)
	if err != nil {
		return fmt.Errorf("%d bytes from %d: %w", length, from, err)
	}
	if size != int64(len(data)) || !bytes.Equal(got, want) {
		return fmt.Errorf("%s, %d bytes from %d: got %d bytes of %d, want these %d of %d",
			name, length, from, len(got), size, len(want), len(data))
	}
	return nil
}

func wantError(what string, err, want error) error {
	if errors.Is(err, want) {
		return nil
	}
	return errors.Join(fmt.Errorf("%s: want the error %q", what, want.Error()), err)
}

func wantMissing(ctx context.Context, s store.Store, name string) error {
	_, err := store.ReadAll(ctx, s, name, 1<<30)
	return errors.Join(wantError("get "+name, err, store.ErrNotFound),
		wantError("get a range of "+name, store.ReadAt(ctx, s, name, 1, make([]byte, 1)), store.ErrNotFound))
}

func wantList(ctx context.Context, s store.Store, folder string, want ...string) error {
	got, err := s.List(ctx, folder)
	if err == nil && !slices.Equal(got, want) {
		return fmt.Errorf("list %q: got %q, want %q", folder, got, want)
	}
	return err
}

func checkRanges(ctx context.Context, s store.Store) error {
	const chunk = 64 << 10 // of age
	for _, size := range []int64{0, 1, 1000, chunk, chunk + 1, 2 * chunk, 9*chunk + 7} {
		name, data := fmt.Sprint("sizes/", size), Bytes(int(size), 1)
		if err := put(ctx, s, name, data); err != nil {
			return err
		}
		for _, from := range []int64{0, 1, chunk - 1, chunk, max(size-1, 0), size, size + 5} {
			for _, length := range []int64{store.ToEnd, 0, 1, chunk, 5*chunk + 1, math.MaxInt64} {
				if err := wantRange(ctx, s, name, data, from, length); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func checkReplace(ctx context.Context, s store.Store) error {
	first, second := Bytes(200_000, 1), Bytes(200_000, 2)
	return errors.Join(
		wantMissing(ctx, s, "a/b"), s.Delete(ctx, "a/b"),
		put(ctx, s, "a/b", first), wantRange(ctx, s, "a/b", first, 5, 10),
		put(ctx, s, "a/b", second), wantRange(ctx, s, "a/b", second, 5, 10),
		wantMissing(ctx, s, "a/b/c"),
		s.Delete(ctx, "a/b"), wantMissing(ctx, s, "a/b"), s.Delete(ctx, "a/b"),
	)
}

func checkLists(ctx context.Context, s store.Store) error {
	err := wantList(ctx, s, "")
	for _, name := range []string{"a/b/c/1", "a/b/2", "a/b-1", "a/b0", "a/3", "ab", "z"} {
		err = errors.Join(err, put(ctx, s, name, []byte(name)))
	}
	return errors.Join(err,
		wantList(ctx, s, "", "a/", "ab", "z"),
		wantList(ctx, s, "a", "3", "b-1", "b/", "b0"), wantList(ctx, s, "a/", "3", "b-1", "b/", "b0"),
		wantList(ctx, s, "a/b", "2", "c/"), wantList(ctx, s, "nothing"), wantList(ctx, s, "z"),
		s.Delete(ctx, "a/b/c/1"), wantList(ctx, s, "a/b", "2"),
		s.Delete(ctx, "a/b/2"), wantList(ctx, s, "a", "3", "b-1", "b0"),
	)
}

func checkUnusualNames(ctx context.Context, s store.Store) error {
	names := []string{"a b", "a%20b", "a&b=c", "a+b", "a..b", "a?b#c", "ü"}
	var err error
	for _, name := range names {
		err = errors.Join(err, put(ctx, s, "x +y/"+name, []byte(name)))
	}
	return errors.Join(err, wantList(ctx, s, "", "x +y/"), wantList(ctx, s, "x +y", names...))
}

func checkBadNames(ctx context.Context, s store.Store) error {
	var all error
	for _, name := range []string{"..", "../a", "a/../../b", "/a", "/", "a//b", ".", "a/./b", "a\x00"} {
		_, getErr := store.ReadAll(ctx, s, name, 1)
		_, listErr := s.List(ctx, name)
		for _, err := range []error{getErr, listErr, put(ctx, s, name, nil), s.Delete(ctx, name)} {
			all = errors.Join(all, wantError(name, err, fs.ErrInvalid))
		}
	}
	return errors.Join(all, wantList(ctx, s, ""))
}

func checkBodySize(ctx context.Context, s store.Store) error {
	data, broken := Bytes(300_000, 1), errors.New("broken disk")
	return errors.Join(
		wantError("short body", s.Put(ctx, "short", bytes.NewReader(data), 300_001), io.ErrUnexpectedEOF),
		wantError("failing body", s.Put(ctx, "failing", io.MultiReader(bytes.NewReader(data), failing{broken}), 400_000), broken),
		s.Put(ctx, "long", bytes.NewReader(data), 10), wantRange(ctx, s, "long", data[:10], 0, store.ToEnd),
		wantList(ctx, s, "", "long"),
	)
}

func checkEndedContext(ctx context.Context, s store.Store) error {
	ended, cancel := context.WithCancel(ctx)
	cancel()
	_, getErr := store.ReadAll(ended, s, "a", 1)
	_, listErr := s.List(ended, "")
	var all error
	for _, err := range []error{getErr, listErr, put(ended, s, "a", nil), s.Delete(ended, "a")} {
		all = errors.Join(all, wantError("ended context", err, context.Canceled))
	}
	return all
}

// checkConcurrentUse lets the Deletes of each worker empty the folder in which the others put.
func checkConcurrentUse(ctx context.Context, s store.Store) error {
	errs := make([]error, 4)
	var workers sync.WaitGroup
	for i := range errs {
		workers.Go(func() {
			name, data := fmt.Sprint("a/b/c/", i), Bytes(100, byte(i))
			for round := 0; round < 25 && errs[i] == nil; round++ {
				errs[i] = errors.Join(put(ctx, s, name, data), wantRange(ctx, s, name, data, 3, 50), s.Delete(ctx, name))
			}
		})
	}
	workers.Wait()
	return errors.Join(errors.Join(errs...), wantList(ctx, s, ""))
}
