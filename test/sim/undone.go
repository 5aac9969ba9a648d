package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// undoneLimit is how long the simulation may look for each fault.
const undoneLimit = 5 * time.Minute

// measureUndone undoes each fix whose patch matches a pattern, and runs seeds until one fails.
func (s *session) measureUndone(ctx context.Context, pattern string, first uint64, limit time.Duration) error {
	patches, err := filepath.Glob(filepath.Join(s.root, "test/sim/undone", pattern+".patch"))
	if err != nil || len(patches) == 0 {
		return fmt.Errorf("test/sim/undone has no patch %s.patch", pattern)
	}
	found := 0
	for _, patch := range patches {
		changed, err := applied(s.root, s.scratch, patch)
		if err != nil {
			return err
		}
		name := strings.TrimSuffix(filepath.Base(patch), ".patch")
		// A data race may have no effect on one processor, so the race detector looks, too.
		ok, err := s.lookFor(ctx, name, changed, false, first, limit-limit/5)
		if err == nil && !ok {
			ok, err = s.lookFor(ctx, name, changed, true, first, limit/5)
		}
		if err != nil {
			return err
		}
		if ok {
			found++
		}
	}
	fmt.Printf("found %d of %d\n", found, len(patches))
	return nil
}

// lookFor runs seeds on changed code until one fails or the limit is over, and prints the result.
func (s *session) lookFor(ctx context.Context, name string, changed map[string]string, race bool, first uint64, limit time.Duration) (found bool, err error) {
	binary, err := s.build(changed, race)
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(filepath.Dir(binary))
	if race {
		name += "-race"
	}
	within, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	began, runs := time.Now(), 0
	for r := range s.runAll(within, inBubble(binary), s.only(seeds(first, math.MaxInt32, race))) {
		if runs++; r.failed() {
			fmt.Printf("%s found after %v, in run %d: %s; see %s\n", name, time.Since(began).Round(time.Second), runs, r.headline(), s.save(r, "-"+name))
			return true, nil
		}
	}
	fmt.Printf("%s missed in %d runs\n", name, runs)
	return false, ctx.Err()
}

var patchedFile = regexp.MustCompile(`(?m)^\+\+\+ b/(.+)$`)

// applied returns the files that a patch changes, with their new contents. The module at root stays
// as it is.
func applied(root, scratch, patch string) (map[string]string, error) {
	text, err := os.ReadFile(patch)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(scratch, "patched")
	if err != nil {
		return nil, err
	}
	changed := map[string]string{}
	for _, match := range patchedFile.FindAllStringSubmatch(string(text), -1) {
		changed[match[1]] = ""
		source, err := os.ReadFile(filepath.Join(root, match[1]))
		copied := filepath.Join(dir, match[1])
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(copied), 0o700), os.WriteFile(copied, source, 0o600)); err != nil {
			return nil, err
		}
	}
	if _, err := command(dir, "git", "apply", patch); err != nil {
		return nil, err
	}
	for path := range changed {
		content, err := os.ReadFile(filepath.Join(dir, path))
		if err != nil {
			return nil, err
		}
		changed[path] = string(content)
	}
	return changed, nil
}
