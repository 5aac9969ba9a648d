package process

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// BuildTag must be set for a build with Overlay.
const BuildTag = "simruntime"

//go:embed runtime.go.txt
var runtimeFile string

// edits connect Go's own code to runtime.go.txt. In the new text, @ stands for the old one. No edit
// adds a line, so stack traces have the usual line numbers.
var edits = []struct{ file, old, new string }{
	// Goroutines inherit their process.
	{"runtime/runtime2.go", "bubble  *synctestBubble", "@; simProcess SimProcess"},
	{"runtime/proc.go", "newg.bubble = callergp.bubble", "@; newg.simProcess = callergp.simProcess"},
	{"runtime/proc.go", "\tgp.bubble = nil", "@; gp.simProcess = nil"},
	{"time/sleep.go", "\npackage time", `@; import "runtime"`},
	{"time/sleep.go", "goFunc, f, nil)", "goFunc, func(p runtime.SimProcess) func() { return func() { runtime.EnterSimProcess(p); f() } }(runtime.CurrentSimProcess()), nil)"},

	// The process has the clock, and can hold a goroutine up.
	{"runtime/time.go", "func time_runtimeNow() (sec int64, nsec int32, mono int64) {", "@ if b := getg().bubble; b != nil { return simNow(b) }"},
	{"sync/mutex.go", "\npackage sync", `@; import "runtime"`},
	{"sync/mutex.go", "func (m *Mutex) Lock() {", "@ runtime.SimBeforeLock()"},
	{"sync/rwmutex.go", "\npackage sync", `@; import "runtime"`},
	{"sync/rwmutex.go", "func (rw *RWMutex) RLock() {", "@ runtime.SimBeforeLock()"},
	{"sync/rwmutex.go", "func (rw *RWMutex) Lock() {", "@ runtime.SimBeforeLock()"},
	{"sync/rwmutex.go", "rw.w.Lock()", "rw.w.mu.Lock()"}, // no second hook where the race detector is off

	// The order of goroutines follows from a seed, not from chance or the speed of the machine.
	{"runtime/rand.go", "func bootstrapRand() uint64 {", "@ if true { return simStartRandom.next() }"},
	{"runtime/rand.go", "func rand() uint64 {", "@ if gp := getg(); gp == gp.m.curg { return simRandom.next() }"},
	{"runtime/select.go", "cheaprandn(uint32(norder + 1))", "uint32(simRandom.next() % uint64(norder+1))"},
	{"runtime/time.go", "cheaprand()", "uint32(simRandom.next())"},
	{"runtime/iface.go", "cheaprand()", "uint32(simRandom.next())"},
	{"runtime/sema.go", "func internal_sync_nanotime() int64 {", "@ if b := getg().bubble; b != nil { return b.now }"},
	{"runtime/proc.go", "func retake(now int64) uint32 {", "@ if true { return 0 }"}, // no preemption
	// A locked thread at the start may need another one. That would move the heap, and with it the
	// order of all maps whose keys are pointers.
	{"runtime/proc.go", "func lockOSThread() {", "@ if true { return }"},
	{"runtime/proc.go", "func unlockOSThread() {", "@ if true { return }"},

	// Without collections the heap only grows. Huge pages save a fifth of the time of a run.
	{"runtime/mem_linux.go", "\tsetVMAName(p, n, vmaName)\n\n\t// Disable huge", "sysHugePageOS(v, n); @"},

	// Only a collection would adapt this size. Growing the stacks takes a twentieth of the time.
	{"runtime/stack.go", "var startingStackSize uint32 = fixedStack", "@ * 4"},
	{"runtime/proc.go", "newg = malg(stackMin)", "newg = malg(4 * stackMin)"},

	// Finalizers run outside the bubble, where they must not use its channels.
	{"runtime/mfinal.go", "func SetFinalizer(obj any, finalizer any) {", "@ if getg().bubble != nil { return }"},
}

// Overlay returns the files that `go build -overlay` must replace or add, with their contents. The
// installation of Go at goroot stays as it is.
func Overlay(goroot string) (map[string]string, error) {
	files := map[string]string{filepath.Join(goroot, "src/runtime/sim.go"): runtimeFile}
	for _, e := range edits {
		path := filepath.Join(goroot, "src", e.file)
		if _, ok := files[path]; !ok {
			source, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			files[path] = string(source)
		}
		if !strings.Contains(files[path], e.old) {
			return nil, fmt.Errorf("%s lacks %q: adapt process/overlay.go to this version of Go", path, e.old)
		}
		files[path] = strings.ReplaceAll(files[path], e.old, strings.ReplaceAll(e.new, "@", e.old))
	}
	return files, nil
}
