package testenv

import (
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
)

// outcome is a test that notes how it ends.
type outcome struct {
	testing.TB
	ended string
}

func (o *outcome) Fatalf(string, ...any) { o.ended = "failed"; runtime.Goexit() }
func (o *outcome) Skip(...any)           { o.ended = "skipped"; runtime.Goexit() }

func TestMissingTool(t *testing.T) {
	const skipped = "skipped TestMissingTool: none-such is not installed\n"
	for ci, want := range map[string]string{"true": "failed ", "": skipped} {
		list := filepath.Join(t.TempDir(), "skipped")
		t.Setenv("CI", ci)
		t.Setenv("SKIPPED_TESTS", list)
		o := &outcome{TB: t}
		var done sync.WaitGroup
		done.Go(func() { Tool(o, "none-such") })
		done.Wait()
		noted, _ := os.ReadFile(list)
		if got := o.ended + " " + string(noted); got != want {
			t.Errorf("CI=%s: %q, want %q", ci, got, want)
		}
	}
}
