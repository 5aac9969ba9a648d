package backup_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"filippo.io/age"

	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

const (
	segment   = "segments/ab/0/1-1-1.segment"
	round     = "backup/2026-01-01T10Z/1.entries"
	later     = "backup/timeline-2-5/2026-01-01T11Z/2.entries"
	retention = "backup/retention"
	leaseName = "leases/node-1.json"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

type place struct {
	*store.Opened
	memory *storetest.Memory
	t      *testing.T
}

func newPlace(t *testing.T, encrypted bool) place {
	keyFile, m := "", storetest.New()
	if encrypted {
		keyFile = filepath.Join(t.TempDir(), "key")
		os.WriteFile(keyFile, []byte(must(age.GenerateHybridIdentity()).String()), 0o600)
	}
	return place{must(store.Wrap(m, keyFile)), m, t}
}

func (p place) put(s store.Store, name, content string) {
	if err := s.Put(p.t.Context(), name, strings.NewReader(content), int64(len(content))); err != nil {
		p.t.Fatal(err)
	}
}

func (p place) get(s store.Store, name string) string {
	return string(must(store.ReadAll(p.t.Context(), s, name, 1<<20)))
}

func (p place) lease(timeline, sequence int, released bool) {
	p.put(p.Plain, leaseName, fmt.Sprintf(
		`{"claim":{"cluster":"c","key":%q,"promotion":{"timeline":%d}},"sequence":%d,"released":%v}`,
		p.Key, timeline, sequence, released))
}

func newArchive(t *testing.T, encrypted bool) place {
	p := newPlace(t, encrypted)
	p.put(p.Plain, lease.ClaimName,
		fmt.Sprintf(`{"version":1,"cluster":"c","archive":7,"key":%q,"new":18446744073709551615}`, p.Key))
	p.put(p.Plain, "started", "")
	p.put(p.Plain, "leases/node-1.after-7", "token")
	p.lease(0, 10, true)
	for _, name := range []string{segment, round, later, retention} {
		p.put(p, name, name)
	}
	return p
}

func run(from, to place, compare bool) (backup.CopyResult, error) {
	return (&backup.Copier{From: from.Opened, To: to.Opened, Compare: compare}).Run(from.t.Context())
}

func TestCopiesWithTheKeyOfTheTarget(t *testing.T) {
	for keys := range 4 {
		from, to := newArchive(t, keys&1 > 0), newPlace(t, keys&2 > 0)
		want := from.memory.Names()
		from.put(from.Plain, round+".x.tmp", "a part")
		from.put(from.Plain, "cache/chunk", "not the archive's")
		if r := must(run(from, to, false)); r.Copied != 4 || r.InUse || fmt.Sprint(r.Foreign) != "[cache/]" {
			t.Errorf("got %+v", r)
		}
		if got := to.memory.Names(); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		must(lease.ReadClaim(t.Context(), to.Opened))
		for _, name := range []string{segment, round, later, retention} {
			if to.get(to, name) != name {
				t.Errorf("%s differs", name)
			}
		}
		heads := to.get(to.Plain, lease.ClaimName) + to.get(to.Plain, leaseName) +
			to.get(to.Plain, "leases/node-1.after-7")
		if !strings.Contains(heads, `"new":18446744073709551615`) || !strings.HasSuffix(heads, "token") ||
			from.Key != "" && strings.Contains(heads, from.Key) || to.Key != "" && strings.Count(heads, to.Key) != 2 {
			t.Errorf("got %s", heads)
		}
	}
}

func TestSecondCopyFollowsALeaseToItsNextName(t *testing.T) {
	from, to := newArchive(t, false), newPlace(t, false)
	const renewal = "leases/node-1.renewal-p"
	from.lease(0, 11, false)
	from.put(from.Plain, renewal, `{"sequence":12}`)
	from.memory.Intercept(func(op storetest.Op, name string) (none storetest.Fault) {
		if op == storetest.Get && name == renewal {
			from.memory.Lose(renewal)
			from.memory.Set(renewal+".1", []byte(`{"sequence":12}`))
		}
		return none
	})
	must(run(from, to, false))
	to.get(to.Plain, renewal+".1")
	from.memory.Lose(renewal + ".1")
	from.lease(0, 13, true)
	if r, err := run(from, to, false); err != nil || r.InUse {
		t.Errorf("after a clean stop: %+v, %v", r, err)
	}
	to.put(to.Plain, renewal+"2", `{"sequence":14}`)
	if _, err := run(from, to, false); !errors.Is(err, backup.ErrCopyTarget) {
		t.Errorf("with a target that has gone on: %v", err)
	}
}

func TestSecondCopyTakesTheChanges(t *testing.T) {
	from, to := newArchive(t, true), newPlace(t, true)
	from.lease(0, 11, false)
	if !must(run(from, to, false)).InUse {
		t.Error("a held lease is not noticed")
	}
	from.put(from, retention, "longer")
	from.put(from, round+"2", "new")
	from.memory.Lose(later)
	from.lease(2, 1, true) // a new timeline begins its sequence anew
	if r := must(run(from, to, false)); r.Copied != 2 || r.Present != 2 || r.InUse {
		t.Errorf("got %+v", r)
	}
	if to.get(to, retention) != "longer" || to.get(to, later) != later ||
		!strings.Contains(to.get(to.Plain, leaseName), `"sequence":1}`) {
		t.Error("the target is not the source and its own older objects")
	}
	to.memory.Damage(segment, -1)
	to.put(to, round, "other")
	if r := must(run(from, to, true)); r.Copied != 3 || r.Present != 1 || to.get(to, segment) != segment {
		t.Errorf("with Compare: got %+v", r)
	}
}

func TestRefusesATarget(t *testing.T) {
	for want, change := range map[string]func(from, to place){
		"of cluster d": func(_, to place) {
			to.put(to.Plain, lease.ClaimName, `{"version":1,"cluster":"d","archive":7}`)
		},
		"another archive": func(_, to place) {
			to.put(to.Plain, lease.ClaimName, `{"version":1,"cluster":"c","archive":9}`)
		},
		"another key": func(_, to place) {
			to.put(to.Plain, lease.ClaimName, `{"version":1,"cluster":"c","archive":7,"key":"1"}`)
		},
		"no cluster.json": func(_, to place) { to.memory.Lose(lease.ClaimName) },
		"gone on":         func(_, to place) { to.lease(0, 11, true) },
		"node-1.json":     func(_, to place) { to.lease(2, 1, true) },
		"node-2.json":     func(_, to place) { to.put(to.Plain, "leases/node-2.json", `{"sequence":1}`) },
		"itself":          func(from, to place) { from.Location, to.Location = "/a", "/a" },
		"a part of it":    func(from, to place) { from.Location, to.Location = "s3://a at h", "s3://a/backup at h" },
	} {
		from, to := newArchive(t, false), newPlace(t, false)
		must(run(from, to, false))
		change(from, to)
		before := to.Counts().Puts
		if _, err := run(from, to, false); !errors.Is(err, backup.ErrCopyTarget) ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if to.Counts().Puts != before {
			t.Errorf("%s: the target was changed", want)
		}
	}
}

func TestKeepsTheLeaseOfANodeThatStartsMeanwhile(t *testing.T) {
	from, to := newArchive(t, false), newPlace(t, false)
	to.memory.Intercept(func(op storetest.Op, name string) storetest.Fault {
		if op == storetest.Put && name == segment {
			to.lease(0, 11, false)
		}
		return storetest.Fault{}
	})
	if _, err := run(from, to, false); !errors.Is(err, backup.ErrCopyTarget) ||
		!strings.Contains(to.get(to.Plain, leaseName), ":11") {
		t.Errorf("got %v and the lease %s", err, to.get(to.Plain, leaseName))
	}
}

func TestFaultsOfTheSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := newArchive(t, true), newPlace(t, false)
		from.memory.Damage(segment, -1)
		var cut atomic.Bool
		from.memory.Intercept(func(op storetest.Op, name string) (f storetest.Fault) {
			if name == round {
				from.memory.Lose(round)
			} else if name == later && !cut.Swap(true) {
				f.After = errors.New("connection reset")
			}
			return f
		})
		if r := must(run(from, to, false)); r.Copied != 2 || r.Vanished != 1 || len(r.Damaged) != 1 {
			t.Errorf("got %+v", r)
		}
	})
}

func TestAWrongCopyIsNotSkippedLater(t *testing.T) {
	from, to := newArchive(t, false), newPlace(t, false)
	to.memory.Intercept(func(op storetest.Op, name string) (f storetest.Fault) {
		if op == storetest.Put && name == segment {
			f.Change = bytes.ToUpper
		}
		return f
	})
	if _, err := run(from, to, false); !errors.Is(err, store.ErrDamaged) ||
		slices.Contains(to.memory.Names(), leaseName) {
		t.Errorf("got %v and %q", err, to.memory.Names())
	}
	to.memory.Intercept(nil)
	if must(run(from, to, false)); to.get(to, segment) != segment {
		t.Error("the wrong copy has stayed")
	}
}

func TestAnInventoryPromisesOnlyCopiedSegments(t *testing.T) {
	const inventory = "segments/inventory-1"
	from, to := newArchive(t, false), newPlace(t, false)
	from.put(from, inventory, "old")
	from.memory.Intercept(func(op storetest.Op, name string) storetest.Fault {
		if op == storetest.List && name == "segments/ab/0" {
			from.put(from, inventory, "new")
		}
		return storetest.Fault{}
	})
	if must(run(from, to, false)); to.get(to, inventory) != "old" {
		t.Error("the inventory is newer than the listing of the segments")
	}
}
