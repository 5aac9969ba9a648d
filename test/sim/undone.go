package main

import (
	"cmp"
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
		binary, err := s.build(changed)
		if err != nil {
			return err
		}
		name, began := strings.TrimSuffix(filepath.Base(patch), ".patch"), time.Now()
		if failed, runs := s.firstFailure(ctx, inBubble(binary), first, limit); failed == nil {
			fmt.Printf("%s  missed in %d runs\n", name, runs)
		} else {
			found++
			fmt.Printf("%s  found after %v, in run %d: %s\n", name, time.Since(began).Round(time.Second), runs, failed.headline())
			s.save(failed, "-"+name)
		}
		if err := os.RemoveAll(filepath.Dir(binary)); err != nil || ctx.Err() != nil {
			return fmt.Errorf("after %s: %w", name, cmp.Or(err, ctx.Err()))
		}
	}
	fmt.Printf("found %d of %d\n", found, len(patches))
	return nil
}

func (s *session) firstFailure(ctx context.Context, with runner, first uint64, limit time.Duration) (_ *run, runs int) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for r := range s.runAll(ctx, with, seeds(first, math.MaxInt32)) {
		if runs++; r.failed() {
			return r, runs
		}
	}
	return nil, runs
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
