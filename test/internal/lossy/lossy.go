// Package lossy gives real processes a disk that loses what was not synced. It drives
// test/powercut/lossyfs, which needs FUSE and the right to mount.
package lossy

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"balsa/test/harness"
)

// ErrUnavailable means that this machine cannot mount a Disk.
var ErrUnavailable = errors.New("power cuts need FUSE and the right to mount")

// Loss counts the unsynced changes at a crash.
type Loss struct {
	PagesLost, PagesKept, NamesLost, NamesKept int
}

// Disk is a directory mounted through lossyfs. It is not safe for concurrent use.
type Disk struct {
	program, root, mnt string

	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

// Build compiles lossyfs into dir, and returns the program.
func Build(dir string) (string, error) {
	if _, err := os.Stat("/dev/fuse"); err != nil {
		return "", fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	root, err := harness.Root()
	if err != nil {
		return "", err
	}
	program := filepath.Join(dir, "lossyfs")
	build := exec.Command("go", "build", "-C", filepath.Join(root, "test/powercut/lossyfs"), "-o", program, ".")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build lossyfs: %w\n%s", err, out)
	}
	return program, nil
}

// New mounts a new disk below dir. The caller unmounts it.
func New(program, dir string) (*Disk, error) {
	d := &Disk{program: program, root: filepath.Join(dir, "root"), mnt: filepath.Join(dir, "mnt")}
	if err := errors.Join(os.MkdirAll(filepath.Join(d.root, "data"), 0o700), os.MkdirAll(d.mnt, 0o700)); err != nil {
		return nil, err
	}
	return d, d.Mount()
}

// DataDir returns a directory on the disk.
func (d *Disk) DataDir() string { return filepath.Join(d.mnt, "data") }

// Mount mounts the disk again after Crash.
func (d *Disk) Mount() error {
	d.cmd = exec.Command(d.program, "-root", d.root, "-mount", d.mnt)
	d.cmd.Stderr = os.Stderr
	var err error
	if d.in, err = d.cmd.StdinPipe(); err != nil {
		return fmt.Errorf("mount: %w", err)
	}
	out, err := d.cmd.StdoutPipe()
	if err != nil {
		return fmt.Errorf("mount: %w", err)
	}
	d.out = bufio.NewReader(out)
	if err := d.cmd.Start(); err != nil {
		return fmt.Errorf("mount: %w", err)
	}
	if line, err := d.out.ReadString('\n'); err != nil || line != "mounted\n" {
		return fmt.Errorf("%w: %q, %w", ErrUnavailable, line, errors.Join(err, d.cmd.Wait()))
	}
	return nil
}

// Crash cuts the power, and keeps a percentage of the unsynced changes. Afterwards the disk
// is not mounted.
func (d *Disk) Crash(keep int, seed uint64) (Loss, error) {
	var l Loss
	if _, err := fmt.Fprintf(d.in, "crash %d %d\n", keep, seed); err != nil {
		return l, fmt.Errorf("crash disk: %w", err)
	}
	line, err := d.out.ReadBytes('\n')
	if err != nil {
		return l, fmt.Errorf("crash disk: %w", err)
	}
	if err := json.Unmarshal(line, &l); err != nil {
		return l, fmt.Errorf("crash disk: %w", err)
	}
	d.in.Close()
	if err := d.cmd.Wait(); err != nil {
		return l, fmt.Errorf("crash disk: %w", err)
	}
	d.cmd = nil
	return l, nil
}

// Ail lets the disk "stall" or "fail", or ends that with "heal"; see lossyfs.
func (d *Disk) Ail(trouble string) error {
	if _, err := fmt.Fprintln(d.in, trouble); err != nil {
		return fmt.Errorf("%s disk: %w", trouble, err)
	}
	if answer, err := d.out.ReadString('\n'); err != nil || answer != "ok\n" {
		return fmt.Errorf("%s disk: answer %q (%v)", trouble, answer, err)
	}
	return nil
}

// Unmount unmounts the file system, if it is still mounted.
func (d *Disk) Unmount() {
	if d.cmd != nil {
		d.in.Close()
		_ = d.cmd.Wait()
	}
	_ = syscall.Unmount(d.mnt, syscall.MNT_DETACH)
}
