package health

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"balsa/log/vfs"
	"balsa/protocol/rules/nodestate"
)

// probeFile is the file in the data directory that probes overwrite.
const probeFile = "disk-probe"

const (
	// failLimit is the number of failed probes in a row after which the disk counts as broken.
	failLimit = 3
	// probeWindow is the number of probes that show the disk's speed.
	probeWindow = 4
)

// errReplaced is a kind of lost file.
var errReplaced = fmt.Errorf("another file has taken its place, so restart the node: %w", fs.ErrNotExist)

// identities has the required files as they were when all of them last existed.
type identities map[string]fs.FileInfo

// check returns an fs.ErrNotExist if a required file is missing. If files were lost, they must also be the
// same again, because the node keeps them open. A folder may be another one.
func (ids *identities) check(fsys vfs.FS, dir string, required []string, lost bool) error {
	now := identities{}
	for _, name := range required {
		path := filepath.Join(dir, name)
		if exists, err := fsys.Exists(path); err != nil {
			return err
		} else if !exists {
			return fmt.Errorf("%s: %w", path, fs.ErrNotExist)
		}
		info, err := os.Stat(path) // bbolt keeps these files outside log/vfs
		if err != nil || info.IsDir() {
			continue
		}
		if now[name] = info; lost && (*ids)[name] != nil && !os.SameFile((*ids)[name], info) {
			return fmt.Errorf("%s: %w", path, errReplaced)
		}
	}
	*ids = now
	return nil
}

// probeDisk writes, fsyncs and reads one byte.
func probeDisk(fsys vfs.FS, dir string) error {
	f, err := fsys.OpenFile(filepath.Join(dir, probeFile), true)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt([]byte{'\n'}, 0); err == nil {
		err = f.Sync()
	}
	if err == nil {
		_, err = f.ReadAt(make([]byte, 1), 0)
	}
	return errors.Join(err, f.Close())
}

func isNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// probes holds the results of the latest probes.
type probes struct {
	began    time.Time                  // of the probe under way; zero if there is none
	took     [probeWindow]time.Duration // the latest first
	failures int                        // in a row
	err      error                      // of the last failure
}

// end records the result of the probe under way.
func (p *probes) end(now time.Time, err error) {
	copy(p.took[1:], p.took[:])
	p.took[0], p.began = now.Sub(p.began), time.Time{}
	switch {
	case err == nil:
		p.failures, p.err = 0, nil
	case p.lost() && !errors.Is(err, fs.ErrNotExist): // no proof that the files are back
	case !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE): // failures.look counts these
		p.failures, p.err = p.failures+1, err
	}
}

func (p *probes) lost() bool { return errors.Is(p.err, fs.ErrNotExist) }

// pending returns the age of the probe under way, or 0.
func (p *probes) pending(now time.Time) time.Duration {
	if p.began.IsZero() {
		return 0
	}
	return now.Sub(p.began)
}

func (p *probes) fastest() time.Duration { return slices.Min(p.took[:]) }

func (p *probes) slowest(now time.Time) time.Duration {
	return max(slices.Max(p.took[:]), p.pending(now))
}

// failure returns the condition that the errors show.
func (p *probes) failure() nodestate.Condition {
	switch {
	case p.lost():
		return nodestate.Lost
	case p.failures < failLimit:
		return nodestate.Healthy
	case isNoSpace(p.err):
		return nodestate.NoSpace
	case errors.Is(p.err, syscall.EROFS), errors.Is(p.err, fs.ErrPermission):
		return nodestate.ReadOnly
	}
	return nodestate.Failing
}
