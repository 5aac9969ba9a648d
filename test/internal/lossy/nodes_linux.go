package lossy

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"testing"

	"balsa/internal/testenv"
	"balsa/test/harness"
)

// Disks has the disks of a cluster, by node id.
type Disks map[int32]*Disk

// Under returns a function that changes the options of a cluster, so that each node gets a disk
// until the test ends. It ends the test if the machine cannot mount one.
func (disks Disks) Under(t *testing.T) func(*harness.Options) {
	must := func(err error) {
		if errors.Is(err, ErrUnavailable) {
			testenv.Missing(t, err.Error())
		} else if err != nil {
			t.Fatal(err)
		}
	}
	return func(o *harness.Options) {
		program, err := Build(o.Dir)
		must(err)
		o.DataDir = func(id int32) string {
			disks[id], err = New(program, filepath.Join(o.Dir, fmt.Sprintf("disk-%d", id)))
			must(err)
			t.Cleanup(disks[id].Unmount)
			return disks[id].DataDir()
		}
	}
}

// CutPower ends some nodes as a power cut does, mounts their disks again, and adds the losses to
// total.
func (disks Disks) CutPower(victims []*harness.Node, rng *rand.Rand, total *Loss) error {
	// Stop all nodes before the first disk loses anything, because a power cut stops them at the
	// same moment.
	for _, n := range victims {
		if err := n.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
	}
	for _, n := range victims {
		if err := n.Pause(); err != nil {
			return err
		}
		l, err := disks[n.ID].Crash(rng.IntN(101), rng.Uint64())
		if err := errors.Join(err, n.Kill()); err != nil {
			return err
		}
		total.PagesLost += l.PagesLost
		total.PagesKept += l.PagesKept
		total.NamesLost += l.NamesLost
		total.NamesKept += l.NamesKept
	}
	for _, n := range victims {
		if err := disks[n.ID].Mount(); err != nil {
			return err
		}
	}
	return nil
}
