package store_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"balsa/log/vfs"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// conditionalS3 is a store whose conditional PUTs go through handle first.
func conditionalS3(t *testing.T, handle func(http.ResponseWriter, *http.Request) bool) *store.Opened {
	f := newFakeS3(t)
	f.intercept(func(w http.ResponseWriter, r *http.Request) bool {
		return r.Header.Get("If-None-Match") == "*" && handle(w, r)
	})
	return f.open("p", newKeyFile(t))
}

func TestCreate(t *testing.T) {
	refusing := func(status int, code string, times int32) func(*testing.T) *store.Opened {
		return func(t *testing.T) *store.Opened {
			var n atomic.Int32
			return conditionalS3(t, func(w http.ResponseWriter, _ *http.Request) bool {
				return n.Add(1) <= times && refuse(w, status, code, "")
			})
		}
	}
	for name, c := range map[string]struct {
		open      func(*testing.T) *store.Opened
		exclusive bool
	}{
		"memory": {func(*testing.T) *store.Opened { return must(store.Wrap(storetest.New(), "")) }, true},
		"memory without conditions": {func(*testing.T) *store.Opened {
			m := storetest.New()
			m.SetConditional(false)
			return must(store.Wrap(m, ""))
		}, false},
		"folder": {func(t *testing.T) *store.Opened {
			return must(store.Open(store.Config{Location: t.TempDir() + "/archive"}))
		}, true},
		"folder without links": {func(*testing.T) *store.Opened {
			return must(store.Open(store.Config{Location: "/archive", FS: vfs.NewMem()}))
		}, false},
		"s3":          {refusing(0, "", 0), true},
		"s3 conflict": {refusing(409, "ConditionalRequestConflict", 2), true},
		"s3 400":      {refusing(400, "InvalidArgument", 1000), false},
		"s3 501":      {refusing(501, "NotImplemented", 1000), false},
		"s3 that ignores the header, and throttles": {func(t *testing.T) *store.Opened {
			var n atomic.Int32
			return conditionalS3(t, func(w http.ResponseWriter, r *http.Request) bool {
				r.Header.Del("If-None-Match")
				return n.Add(1) == 2 && refuse(w, 429, "SlowDown", "")
			})
		}, false},
		"s3 that ignores the header": {func(t *testing.T) *store.Opened {
			return conditionalS3(t, func(_ http.ResponseWriter, r *http.Request) bool {
				r.Header.Del("If-None-Match")
				return false
			})
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := c.open(t)
			for range 2 { // the second is a retry after a lost answer
				if exclusive, err := s.Create(t.Context(), "a/b", []byte("one")); err != nil || exclusive != c.exclusive {
					t.Fatalf("got %v, %v, want %v", exclusive, err, c.exclusive)
				}
			}
			for _, other := range []string{"two", "", "longer"} {
				wantError(t, second(s.Create(t.Context(), "a/b", []byte(other))), store.ErrExists)
			}
			wantObject(t, s.Plain, "a/b", []byte("one"))
			if names := must(s.List(t.Context(), "a")); len(names) != 1 {
				t.Errorf("got the objects %q", names)
			}
			if c.exclusive {
				wantOneWinner(t, s)
			}
		})
	}
}

func TestCreateWritesANameOnceASecond(t *testing.T) {
	var writes []time.Time
	s := conditionalS3(t, func(http.ResponseWriter, *http.Request) bool {
		writes = append(writes, time.Now())
		return false
	})
	if must(s.Create(t.Context(), "a", nil)); len(writes) != 2 || writes[1].Sub(writes[0]) < time.Second {
		t.Errorf("the store got writes at %v", writes)
	}
}

func wantOneWinner(t *testing.T, s *store.Opened) {
	var winners atomic.Int32
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			if _, err := s.Create(t.Context(), "race", fmt.Append(nil, i)); err == nil {
				winners.Add(1)
			} else if !errors.Is(err, store.ErrExists) {
				t.Error(err)
			}
		})
	}
	if all.Wait(); winners.Load() != 1 || s.Counts().Failures != 0 {
		t.Errorf("got %d winners and %d failures, want 1 and 0", winners.Load(), s.Counts().Failures)
	}
}

func TestAnchorCanBeRemoved(t *testing.T) {
	dir := t.TempDir()
	s := must(store.Open(store.Config{Location: dir}))
	s.Anchor("cluster.json")
	wantError(t, second(s.Create(t.Context(), "a", nil)), store.ErrSettings)
	s.Anchor("")
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	put(t, s, "a", nil)
}
