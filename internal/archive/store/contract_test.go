package store_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"balsa/internal/archive/store"
	"balsa/internal/archive/store/storetest"
	"balsa/log/vfs"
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
	return writeFile(t, must(age.GenerateX25519Identity()).String()+"\n")
}

func put(t *testing.T, s store.Store, name string, data []byte) {
	t.Helper()
	if err := s.Put(t.Context(), name, bytes.NewReader(data), int64(len(data))); err != nil {
		t.Fatal(err)
	}
}

func TestContract(t *testing.T) {
	stores := map[string]func(t *testing.T, keyFile string) (*store.Opened, error){
		"memory": func(_ *testing.T, keyFile string) (*store.Opened, error) {
			return store.Wrap(storetest.New(), keyFile)
		},
		"folder": func(t *testing.T, keyFile string) (*store.Opened, error) {
			return store.Open(store.Config{Location: t.TempDir() + "/archive", KeyFile: keyFile})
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
