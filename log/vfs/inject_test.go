package vfs

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func ExamplePlan() {
	fmt.Println(Plan{
		Fail(OpSync).On("*.log").Nth(3),
		Fail(OpWrite, OpTruncate).Under("data/a").With(ErrNoSpace).Torn(512),
		Delay(time.Second),
		Hold(make(chan struct{}), OpWrite).With(errors.New("timeout")).Half(),
	})
	// Output:
	// sync #3 on *.log: fail with input/output error
	// write|truncate under data/a: write 512 bytes, fail with no space left on device
	// any operation: wait 1s
	// write: hang, write half, fail with timeout
}

func TestPlanHits(t *testing.T) {
	ops := []Op{
		{Kind: OpSync, Path: "data/a/1.log"},
		{Kind: OpWrite, Path: "data/a/1.log"},
		{Kind: OpSync, Path: "data/a/1.index"},
		{Kind: OpSync, Path: "/x/data/ab/2.log"},
		{Kind: OpSyncDir, Path: "data/a"},
	}
	for want, plan := range map[string]Plan{
		".....": nil,
		"xxxxx": {Fail()},
		"x.xx.": {Fail(OpSync)},
		".x..x": {Fail(OpWrite, OpSyncDir)},
		"xx.x.": {Fail().On("*.log")},
		"....x": {Fail().On("a")},
		"xxx..": {Fail().Under("data/a")},
		"...x.": {Fail(OpSync).On("*.log").Nth(2)},
		"xxxx.": {Fail().Under("a"), Fail().Under("data/ab")},
		"x.x..": {Fail().Nth(1), Fail().Nth(2)}, // the second never sees the first operation
	} {
		disk := NewFault(NewMem(), nil)
		for range 2 { // a plan keeps no state
			hits, got := disk.Inject(plan...), ""
			for _, op := range ops {
				got += map[bool]string{true: "x", false: "."}[errors.Is(disk.judge(op).Err, syscall.EIO)]
			}
			if got != want || hits() != strings.Count(want, "x") {
				t.Errorf("%v\nfails %s with %d hits, want %s", plan, got, hits(), want)
			}
		}
	}
}

func TestInjectedEffects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls, release := 0, make(chan struct{})
		disk := Injected(NewMem(),
			Call(func() { calls++ }, Changes()...), Delay(time.Second, OpWrite), Hold(release, OpSync),
			Fail(OpWrite).Nth(1).Half(), Fail(OpWrite).With(ErrNoSpace).Torn(3))
		f, err := disk.OpenFile("f", true)
		must(t, err)
		begun := time.Now()
		if n, err := f.WriteAt([]byte("abcd"), 0); n != 2 || !errors.Is(err, syscall.EIO) {
			t.Errorf("the first write: %d bytes, %v", n, err)
		}
		if n, err := f.WriteAt([]byte("abcd"), 0); n != 3 || !errors.Is(err, ErrNoSpace) {
			t.Errorf("the second write: %d bytes, %v", n, err)
		}
		time.AfterFunc(time.Minute, func() { close(release) })
		must(t, f.Sync())
		if took := time.Since(begun); took != time.Minute+2*time.Second || calls != 3 {
			t.Errorf("%d calls in %s", calls, took)
		}
	})
}

func TestMalformedPattern(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("the pattern was accepted")
		}
	}()
	Fail().On("[")
}
