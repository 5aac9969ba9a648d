package vfs

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Injection is a disk fault as a value: the operations that it hits, and its effect on them.
// Fail, Delay, Hold and Call make one, and its methods return changed copies:
//
//	disk.Inject(vfs.Fail(vfs.OpSync).On("*.log").Nth(3), vfs.Delay(time.Second, vfs.OpWrite))
//
// An Injection has no state. So a test can draw it from a seed, print it, and use it on many disks.
type Injection struct {
	kinds   []OpKind // none: all
	pattern string
	dir     string
	nth     int // 0: each

	err     error
	written int // of a write that fails; half: see Half
	delay   time.Duration
	until   <-chan struct{}
	call    func()
}

// half stands for half the bytes of a write.
const half = -1

// Fail makes operations of these kinds fail with EIO. Without a kind it hits all operations, and so
// do Delay, Hold and Call.
func Fail(kinds ...OpKind) Injection { return Injection{kinds: kinds, err: syscall.EIO} }

// Delay makes operations wait for d before they run.
func Delay(d time.Duration, kinds ...OpKind) Injection { return Injection{kinds: kinds, delay: d} }

// Hold makes operations wait until a channel is closed, like a disk that hangs.
func Hold(until <-chan struct{}, kinds ...OpKind) Injection {
	return Injection{kinds: kinds, until: until}
}

// Call calls f before each operation, for example to cut the power. f may be called concurrently.
func Call(f func(), kinds ...OpKind) Injection { return Injection{kinds: kinds, call: f} }

// Changes returns the kinds of operations that change files or make changes durable.
func Changes() []OpKind { return []OpKind{OpWrite, OpSync, OpTruncate, OpRename, OpRemove, OpSyncDir} }

// On limits i to the files or directories whose last path element matches a pattern of path.Match.
// It panics if the pattern is malformed, because the fault would silently hit nothing.
func (i Injection) On(pattern string) Injection {
	if _, err := path.Match(pattern, ""); err != nil {
		panic(fmt.Sprintf("vfs: pattern %q: %v", pattern, err))
	}
	i.pattern = pattern
	return i
}

// Under limits i to the paths below a directory. dir may begin at any element of a path.
func (i Injection) Under(dir string) Injection {
	i.dir = dir
	return i
}

// Nth limits i to the nth of the operations that it would hit, counted from 1.
func (i Injection) Nth(n int) Injection {
	i.nth = n
	return i
}

// With makes the operations fail with err. After Delay or Hold they first wait.
func (i Injection) With(err error) Injection {
	i.err = err
	return i
}

// Torn lets the first n bytes of a write reach the file before it fails.
func (i Injection) Torn(n int) Injection {
	i.written = n
	return i
}

// Half lets the first half of a write reach the file before it fails.
func (i Injection) Half() Injection { return i.Torn(half) }

// String describes i, as in "sync #3 on *.log: fail with input/output error".
func (i Injection) String() string {
	var ops, effects []string
	add := func(to *[]string, present bool, format string, args ...any) {
		if present {
			*to = append(*to, fmt.Sprintf(format, args...))
		}
	}
	kinds := make([]string, len(i.kinds))
	for n, kind := range i.kinds {
		kinds[n] = kind.String()
	}
	add(&ops, len(kinds) == 0, "any operation")
	add(&ops, len(kinds) > 0, "%s", strings.Join(kinds, "|"))
	add(&ops, i.nth > 0, "#%d", i.nth)
	add(&ops, i.pattern != "", "on %s", i.pattern)
	add(&ops, i.dir != "", "under %s", i.dir)
	add(&effects, i.call != nil, "call a function")
	add(&effects, i.until != nil, "hang")
	add(&effects, i.delay > 0, "wait %s", i.delay)
	add(&effects, i.written > 0, "write %d bytes", i.written)
	add(&effects, i.written == half, "write half")
	add(&effects, i.err != nil, "fail with %v", i.err)
	add(&effects, len(effects) == 0, "run")
	return strings.Join(ops, " ") + ": " + strings.Join(effects, ", ")
}

func (i Injection) matches(op Op) bool {
	if len(i.kinds) > 0 && !slices.Contains(i.kinds, op.Kind) {
		return false
	}
	if i.dir != "" && !strings.Contains("/"+op.Path, path.Join("/", i.dir)+"/") {
		return false
	}
	named, _ := path.Match(i.pattern, path.Base(op.Path)) // On has checked the pattern
	return named || i.pattern == ""
}

// hit applies i to an operation.
func (i Injection) hit(op Op) Verdict {
	if i.call != nil {
		i.call()
	}
	if i.until != nil {
		<-i.until
	}
	if i.delay > 0 {
		time.Sleep(i.delay)
	}
	if i.written == half {
		return Verdict{Err: i.err, Written: op.Bytes / 2}
	}
	return Verdict{Err: i.err, Written: i.written}
}

// Plan combines injections. They hit an operation in their order, until one makes it fail.
type Plan []Injection

// String describes the plan, one injection to a line.
func (p Plan) String() string {
	lines := make([]string, len(p))
	for n, i := range p {
		lines[n] = i.String()
	}
	return strings.Join(lines, "\n")
}

// Inject replaces the rule with a plan. Without injections every operation runs. The result counts
// how often the plan has hit so far.
func (f *Fault) Inject(plan ...Injection) (hits func() int) {
	run := &planRun{plan: slices.Clone(plan), matched: make([]int, len(plan))}
	f.SetRule(run.judge)
	return func() int {
		run.mu.Lock()
		defer run.mu.Unlock()
		return run.hits
	}
}

// Injected wraps fs in a Fault with a plan.
func Injected(fs FS, plan ...Injection) *Fault {
	f := NewFault(fs, nil)
	f.Inject(plan...)
	return f
}

// planRun is a plan on one disk.
type planRun struct {
	plan Plan

	mu      sync.Mutex // guards the counts; it is not held while an operation waits
	matched []int      // operations, for each injection
	hits    int
}

func (r *planRun) judge(op Op) Verdict {
	for n, i := range r.plan {
		if i.matches(op) && r.due(n) {
			if v := i.hit(op); v.Err != nil {
				return v
			}
		}
	}
	return Verdict{}
}

// due counts an operation that the nth injection matches, and reports whether it is hit.
func (r *planRun) due(n int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.matched[n]++
	if nth := r.plan[n].nth; nth > 0 && r.matched[n] != nth {
		return false
	}
	r.hits++
	return true
}
