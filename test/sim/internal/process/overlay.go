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

// insertions connect Go's own code to runtime.go.txt. Each adds text behind the only occurrence of
// an anchor, on the same line, so that stack traces have the usual line numbers.
var insertions = []struct{ file, anchor, text string }{
	{"runtime/runtime2.go", "bubble  *synctestBubble", "; simProcess SimProcess"},
	{"runtime/proc.go", "newg.bubble = callergp.bubble", "; newg.simProcess = callergp.simProcess"},
	{"runtime/proc.go", "\tgp.bubble = nil", "; gp.simProcess = nil"},
	{"runtime/time.go", "func time_runtimeNow() (sec int64, nsec int32, mono int64) {", "if b := getg().bubble; b != nil { return simNow(b) }"},
	{"time/sleep.go", "\npackage time", `; import "runtime"`},
	{"time/sleep.go", "func AfterFunc(d Duration, f func()) *Timer {",
		"p, g := runtime.CurrentSimProcess(), f; f = func() { runtime.EnterSimProcess(p); g() }",
	},
	{"sync/mutex.go", "\npackage sync", `; import "runtime"`},
	{"sync/mutex.go", "func (m *Mutex) Lock() {", "runtime.SimBeforeLock()"},
	{"sync/rwmutex.go", "\npackage sync", `; import "runtime"`},
	{"sync/rwmutex.go", "func (rw *RWMutex) RLock() {", "runtime.SimBeforeLock()"},
}

// Overlay returns the files that `go build -overlay` must replace or add, with their contents. The
// installation of Go at goroot stays as it is.
func Overlay(goroot string) (map[string]string, error) {
	files := map[string]string{filepath.Join(goroot, "src/runtime/sim.go"): runtimeFile}
	for _, i := range insertions {
		path := filepath.Join(goroot, "src", i.file)
		if _, ok := files[path]; !ok {
			source, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			files[path] = string(source)
		}
		if n := strings.Count(files[path], i.anchor); n != 1 {
			return nil, fmt.Errorf("%s has %q %d times, not once: adapt process/overlay.go to this version of Go", path, i.anchor, n)
		}
		files[path] = strings.Replace(files[path], i.anchor, i.anchor+i.text, 1)
	}
	return files, nil
}
