//go:build archive

package speed

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"

	"balsa/test/archive/stores"
)

// A real store runs on other machines. So by default it gets the last core for itself, and keeps its
// files in memory. The nodes and the clients get the other cores and the disk, also in the passes
// without an archive.
var share = flag.Bool("share", false, "let SeaweedFS share all cores and the disk with the nodes")

func kinds() []stores.Kind {
	return []stores.Kind{{Name: "folder", Start: folder}, {Name: "SeaweedFS", Start: seaweedFS}}
}

func folder(t testing.TB) stores.Store { return stores.Store{Location: dirInMemory(t)} }

func seaweedFS(t testing.TB) stores.Store {
	if *share {
		return stores.SeaweedFS(t)
	}
	useCores(t, runtime.NumCPU()-1, runtime.NumCPU()-1)
	return stores.SeaweedFSIn(t, dirInMemory(t))
}

func dirInMemory(t testing.TB) string {
	dir, err := os.MkdirTemp("/dev/shm", "balsa-speed-") //nolint:usetesting // t.TempDir is on the disk
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func useBalsasCores(t testing.TB) {
	if !*share {
		useCores(t, 0, runtime.NumCPU()-2)
	}
}

// useCores binds this process to some cores. The processes that it starts afterwards inherit them.
func useCores(t testing.TB, first, last int) {
	t.Helper()
	cores := fmt.Sprintf("%d-%d", first, last)
	out, err := exec.CommandContext(t.Context(), "taskset", "--all-tasks", "--pid", "--cpu-list", cores, fmt.Sprint(os.Getpid())).CombinedOutput()
	if err != nil {
		t.Fatalf("use the cores %s: %v: %s; -share needs neither taskset nor two cores", cores, err, out)
	}
}
