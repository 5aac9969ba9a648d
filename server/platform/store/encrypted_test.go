package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"

	"filippo.io/age"

	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

const chunk = 64 << 10

func TestKeyFiles(t *testing.T) {
	const old = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX" // X25519, all bytes 0x42
	current := must(age.GenerateHybridIdentity())
	m, data := storetest.New(), storetest.Bytes(3*chunk, 1)
	before := must(store.Wrap(m, writeFile(t, old)))
	after := must(store.Wrap(m, writeFile(t, "\ufeff# created: today\r\n"+current.String()+" \r\n\r\n"+old+"\r\n")))
	put(t, before, "old", data)
	put(t, after, "new", data)
	wantObject(t, after, "old", data)
	wantError(t, second(read(t, before, "new")), store.ErrSettings, "no key in")
	wantError(t, store.ReadAt(t.Context(), before, "new", 1, make([]byte, 1)), store.ErrSettings, "no key in")
	if before.Key == after.Key || after.Key != must(store.Wrap(m, writeFile(t, current.String()))).Key {
		t.Errorf("the fingerprints %s and %s are not those of the first identities", before.Key, after.Key)
	}
	if got := must(io.ReadAll(must(age.Decrypt(bytes.NewReader(must(read(t, m, "new"))), current)))); !bytes.Equal(got, data) {
		t.Error("age decrypts other bytes")
	}
	for text, want := range map[string]string{"": "no identities", current.Recipient().String(): "public key", "hush": "line 1"} {
		wantError(t, second(store.Wrap(m, writeFile(t, text))), store.ErrSettings, want, "age-keygen")
	}
	wantError(t, second(store.Wrap(m, t.TempDir()+"/missing")), store.ErrSettings, "age-keygen")
}

func TestTamperingIsDamage(t *testing.T) {
	key, m := newKeyFile(t), storetest.New()
	put(t, must(store.Wrap(m, key)), "a", storetest.Bytes(3*chunk, 1))
	sealed := must(read(t, m, "a"))
	head := len(sealed) - 3*(chunk+16)
	check := func(t *testing.T) {
		s := must(store.Wrap(m, key))
		wantError(t, second(read(t, s, "a")), store.ErrDamaged)
		wantError(t, store.ReadAt(t.Context(), s, "a", 1, make([]byte, 3*chunk-1)), store.ErrDamaged)
	}
	for _, pos := range []int{0, 30, head - 20, head - 1, head, head + chunk + 100, len(sealed) - 1} {
		put(t, m, "a", sealed)
		m.Damage("a", int64(pos))
		t.Run(fmt.Sprint("byte ", pos), check)
	}
	for _, size := range []int{0, 50, head - 1, head, head + 16, head + chunk + 16, head + chunk + 32, len(sealed) - 1, len(sealed) + 20} {
		put(t, m, "a", append(sealed, make([]byte, 20)...)[:size])
		t.Run(fmt.Sprint("size ", size), check)
	}
}

func TestRangesCostOneRequest(t *testing.T) {
	m, key, data := storetest.New(), newKeyFile(t), storetest.Bytes(40*chunk, 1)
	s := must(store.Wrap(m, key))
	put(t, s, "a", data)
	wantRange := func(from int) {
		got := make([]byte, 4*chunk)
		if err := store.ReadAt(t.Context(), s, "a", int64(from), got); err != nil || !bytes.Equal(got, data[from:][:len(got)]) {
			t.Errorf("from %d: got other bytes, or %v", from, err)
		}
	}
	wantGets := func(want int64, f func()) {
		t.Helper()
		before := s.Counts().Gets
		if f(); s.Counts().Gets-before != want {
			t.Errorf("got %d requests, want %d", s.Counts().Gets-before, want)
		}
	}
	wantGets(2+8, func() {
		var readers sync.WaitGroup
		for i := range 8 {
			readers.Go(func() { wantRange(i*4*chunk + 5) })
		}
		readers.Wait()
	})
	readOthers := func(n int) {
		for i := range n {
			put(t, s, fmt.Sprint(i), []byte("ab"))
			wantGets(1, func() { store.ReadAt(t.Context(), s, fmt.Sprint(i), 1, make([]byte, 1)) })
		}
	}
	readOthers(127)
	wantGets(1, func() { wantRange(7) })
	readOthers(128)
	wantGets(3, func() { wantRange(7) })

	// Another process replaces the object whose ends are cached.
	data = storetest.Bytes(len(data), 2)
	put(t, must(store.Wrap(m, key)), "a", data)
	wantRange(36 * chunk)
}

func TestBrokenDownloadIsNoDamage(t *testing.T) {
	m, broken := storetest.New(), errors.New("connection reset")
	s := must(store.Wrap(m, newKeyFile(t)))
	put(t, s, "a", make([]byte, 5*chunk))
	store.ReadAt(t.Context(), s, "a", 1, make([]byte, 1))
	m.Intercept(func(storetest.Op, string) storetest.Fault { return storetest.Fault{After: broken} })
	wantError(t, second(read(t, s, "a")), broken)
	wantError(t, store.ReadAt(t.Context(), s, "a", 1, make([]byte, 3*chunk)), broken)
	if got := s.Counts().Failures; got != 2 {
		t.Errorf("counted %d failures, want 2", got)
	}
}

func FuzzEncryptedObject(f *testing.F) {
	key, m := f.TempDir()+"/key", storetest.New()
	os.WriteFile(key, []byte(must(age.GenerateHybridIdentity()).String()), 0o600)
	must(store.Wrap(m, key)).Put(f.Context(), "a", strings.NewReader("text"), 4)
	f.Add(must(store.ReadAll(f.Context(), m, "a", 1<<20)))
	f.Fuzz(func(t *testing.T, sealed []byte) {
		s := must(store.Wrap(storetest.New(), key))
		put(t, s.Plain, "a", sealed)
		for _, err := range []error{second(read(t, s, "a")), store.ReadAt(t.Context(), s, "a", 1, make([]byte, 2))} {
			if err != nil && !errors.Is(err, store.ErrDamaged) && !errors.Is(err, store.ErrSettings) {
				t.Error(err)
			}
		}
	})
}
