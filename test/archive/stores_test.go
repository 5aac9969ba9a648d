//go:build archive

package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"balsa/internal/testenv"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
	"balsa/test/archive/stores"
)

// TestStores is not parallel, because the credentials are in the environment of this process.
func TestStores(t *testing.T) {
	for _, kind := range kinds("folder", "seaweedfs") {
		t.Run(kind.Name, func(t *testing.T) {
			s := kind.Start(t)
			s.Setenv(t)
			t.Run("contract", func(t *testing.T) { storeContract(t, s, kind.Name) })
			t.Run("copy", func(t *testing.T) { storeCopies(t, s) })
			t.Run("create", func(t *testing.T) { storeCreates(t, s) })
			if s.Endpoint != "" {
				t.Run("wrong settings", func(t *testing.T) { storeRefuses(t, s) })
				t.Run("pages", func(t *testing.T) { storeListsPages(t, s) })
				t.Run("proxy", func(t *testing.T) { storeBehindProxy(t, s) })
			}
		})
	}
}

// openStore opens a place beside the archive of s.
func openStore(t *testing.T, s stores.Store, suffix, keyFile string) *store.Opened {
	t.Helper()
	c := s.Config()
	c.Location, c.KeyFile = c.Location+"-"+suffix, keyFile
	o, err := store.Open(c)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func storeKeyFiles(t *testing.T) map[string]string {
	identity, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(identity.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return map[string]string{"plain": "", "encrypted": file}
}

func putObject(t *testing.T, s store.Store, name string, data []byte) error {
	return store.PutChecked(t.Context(), s, name, bytes.NewReader(data), int64(len(data)))
}

// withoutEmptyFolders hides the folders that SeaweedFS still lists after their last object is gone.
type withoutEmptyFolders struct{ store.Store }

func (s withoutEmptyFolders) List(ctx context.Context, folder string) ([]string, error) {
	names, err := s.Store.List(ctx, folder)
	return slices.DeleteFunc(names, func(name string) bool {
		if !strings.HasSuffix(name, "/") {
			return false
		}
		below, err := s.List(ctx, path.Join(folder, name))
		return err == nil && len(below) == 0
	}), err
}

func storeContract(t *testing.T, s stores.Store, kind string) {
	for mode, keyFile := range storeKeyFiles(t) {
		for i, clause := range storetest.Contract() {
			t.Run(mode+"/"+clause.Name, func(t *testing.T) {
				var o store.Store = openStore(t, s, fmt.Sprint(mode, i), keyFile)
				switch {
				case kind == "seaweedfs":
					o = withoutEmptyFolders{o}
				case kind == "versitygw" && clause.Name == "concurrent use":
					testenv.Skip(t, "versitygw refuses a PUT with 409 while a DELETE removes its folder; callers try again")
				}
				if err := clause.Check(t.Context(), o); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

func storeCopies(t *testing.T, s stores.Store) {
	data := storetest.Bytes(20<<20, 1)
	for mode, keyFile := range storeKeyFiles(t) {
		from, to := openStore(t, s, "from-"+mode, keyFile), openStore(t, s, "to-"+mode, keyFile)
		// The copy must outlive its source.
		err := errors.Join(putObject(t, from, "a/b c", data), store.Copy(t.Context(), from, "a/b c", to, "d/e"), from.Delete(t.Context(), "a/b c"))
		got, readErr := store.ReadAll(t.Context(), to, "d/e", 1<<30)
		if err != nil || !bytes.Equal(got, data) {
			t.Errorf("%s: got other bytes, or %v", mode, errors.Join(err, readErr))
		}
		if s.Endpoint != "" && to.Counts().BytesUp > 0 {
			t.Errorf("%s: the store did not make the copy", mode)
		}
		if err := store.Copy(t.Context(), from, "missing", to, "f"); !errors.Is(err, store.ErrNotFound) {
			t.Errorf("%s: got %v for a missing object", mode, err)
		}
	}
}

func storeCreates(t *testing.T, s stores.Store) {
	o := openStore(t, s, "create", "")
	for range 2 {
		if exclusive, err := o.Create(t.Context(), "a/b", []byte("one")); err != nil || !exclusive {
			t.Errorf("got %v, %v", exclusive, err)
		}
	}
	if _, err := o.Create(t.Context(), "a/b", []byte("two")); !errors.Is(err, store.ErrExists) {
		t.Errorf("got %v for a taken name", err)
	}
}

func storeRefuses(t *testing.T, s stores.Store) {
	for _, c := range []struct{ name, location, variable, want string }{
		{"bucket", "s3://missing/archive", "", "the bucket missing does not exist"},
		{"secret", s.Location, "AWS_SECRET_ACCESS_KEY", "correct the secret key"},
		{"key", s.Location, "AWS_ACCESS_KEY_ID", "does not know the access key"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.variable != "" {
				t.Setenv(c.variable, "wrong")
			}
			o := openStore(t, stores.Store{Location: c.location, Endpoint: s.Endpoint}, "wrong", "")
			_, getErr := store.ReadAll(t.Context(), o, "a", 1)
			_, listErr := o.List(t.Context(), "")
			errs := []error{getErr, listErr, o.Delete(t.Context(), "a")}
			if c.name != "bucket" { // SeaweedFS creates a missing bucket for the PUT of an administrator
				errs = append(errs, putObject(t, o, "a", []byte("x")))
			}
			for _, err := range errs {
				if !errors.Is(err, store.ErrSettings) || !strings.Contains(err.Error(), c.want) {
					t.Errorf("got %v, want ErrSettings with %q", err, c.want)
				}
			}
		})
	}
}

func storeListsPages(t *testing.T, s stores.Store) {
	const objects = 1001 // a page has 1000
	o := openStore(t, s, "pages", "")
	for i := range objects {
		if err := o.Put(t.Context(), fmt.Sprint("a/", i), strings.NewReader("x"), 1); err != nil {
			t.Fatal(err)
		}
	}
	if names, err := o.List(t.Context(), "a"); len(names) != objects {
		t.Errorf("got %d names and %v, want %d", len(names), err, objects)
	}
}

func storeBehindProxy(t *testing.T, s stores.Store) {
	proxy := stores.NewProxy(t, s)
	o, data := openStore(t, proxy.Store, "proxy", ""), storetest.Bytes(1<<20, 1)
	if err := putObject(t, o, "a", data); err != nil {
		t.Fatal(err)
	}
	proxy.Set(stores.Faults{Unavailable: 0.5})
	for range 4 {
		if _, err := store.ReadAll(t.Context(), o, "a", 1<<20); err != nil {
			t.Errorf("one 503 failed a read: %v", err)
		}
	}
	proxy.Set(stores.Faults{DropPuts: true})
	for _, err := range []error{putObject(t, o, "b", data), store.Copy(t.Context(), o, "a", o, "b")} {
		if !errors.Is(err, store.ErrDamaged) {
			t.Errorf("got %v for a dropped PUT", err)
		}
	}
	if seen, counted := proxy.Counts(), o.Counts(); int64(seen["PUT"]) != counted.Puts || int64(seen["GET"]+seen["HEAD"]) != counted.Gets {
		t.Errorf("the proxy saw %v, but the store counted %+v", seen, counted)
	}
	proxy.Set(stores.Faults{Outage: true})
	if err := putObject(t, o, "b", data); err == nil || errors.Is(err, store.ErrSettings) {
		t.Errorf("got %v during an outage", err)
	}
	proxy.Set(stores.Faults{})
	if err := putObject(t, o, "b", data); err != nil {
		t.Errorf("after the outage: %v", err)
	}
}
