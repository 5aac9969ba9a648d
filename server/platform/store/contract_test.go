package store_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"balsa/log/vfs"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func writeFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func newKeyFile(t *testing.T) string {
	return writeFile(t, must(age.GenerateHybridIdentity()).String()+"\n")
}

func put(t *testing.T, s store.Store, name string, data []byte) {
	t.Helper()
	if err := s.Put(t.Context(), name, bytes.NewReader(data), int64(len(data))); err != nil {
		t.Fatal(err)
	}
}

// wantError checks the kind of an error, unless kind is nil, and parts of its text.
func wantError(t *testing.T, err, kind error, texts ...string) {
	t.Helper()
	if err == nil {
		t.Fatalf("got no error, want %v %q", kind, texts)
	}
	for _, k := range []error{kind, store.ErrSettings, store.ErrDamaged, store.ErrNotFound} {
		if k != nil && errors.Is(err, k) != (k == kind) {
			t.Errorf("got %q, want the kind %v only", err, kind)
		}
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("got %q, want %q in it", err, text)
		}
	}
}

func read(t *testing.T, s store.Store, name string) ([]byte, error) {
	return store.ReadAll(t.Context(), s, name, 1<<30)
}

func wantObject(t *testing.T, s store.Store, name string, want []byte) {
	t.Helper()
	if got, err := read(t, s, name); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s: got %d bytes and %v, want these %d bytes", name, len(got), err, len(want))
	}
}

func second[T any](_ T, err error) error { return err }

func TestContract(t *testing.T) {
	stores := map[string]func(t *testing.T, keyFile string) (*store.Opened, error){
		"memory": func(_ *testing.T, keyFile string) (*store.Opened, error) {
			return store.Wrap(storetest.New(), keyFile)
		},
		"folder": func(t *testing.T, keyFile string) (*store.Opened, error) {
			return store.Open(store.Config{Location: t.TempDir() + "/archive", KeyFile: keyFile})
		},
		"s3": func(t *testing.T, keyFile string) (*store.Opened, error) {
			return newFakeS3(t).open("some/prefix", keyFile), nil
		},
		"folder in memory": func(_ *testing.T, keyFile string) (*store.Opened, error) {
			return store.Open(store.Config{Location: "/archive", FS: vfs.NewMem(), KeyFile: keyFile})
		},
	}
	for kind, open := range stores {
		for mode, keyFile := range map[string]string{"plain": "", "encrypted": newKeyFile(t)} {
			for _, clause := range storetest.Contract() {
				t.Run(kind+"/"+mode+"/"+clause.Name, func(t *testing.T) {
					if err := clause.Check(t.Context(), must(open(t, keyFile))); err != nil {
						t.Error(err)
					}
				})
			}
		}
	}
}
