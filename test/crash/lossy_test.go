//go:build crash

package crash

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"balsa/test/harness"
	"balsa/test/internal/lossy"
)

// onLossyDisks mounts a lossy disk for each node and adds it to disks.
func onLossyDisks(t *testing.T, disks map[int32]*lossy.Disk) func(*harness.Options) {
	must := func(err error) {
		if errors.Is(err, lossy.ErrUnavailable) {
			t.Skip(err)
		} else if err != nil {
			t.Fatal(err)
		}
	}
	return func(o *harness.Options) {
		program, err := lossy.Build(o.Dir)
		must(err)
		o.DataDir = func(id int32) string {
			disks[id], err = lossy.New(program, filepath.Join(o.Dir, fmt.Sprintf("disk-%d", id)))
			must(err)
			t.Cleanup(disks[id].Unmount)
			return disks[id].DataDir()
		}
	}
}
