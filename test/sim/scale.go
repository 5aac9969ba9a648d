package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/scale"
)

// measureSizes measures a cluster of each size in a list such as "3,6", one after the other.
func (s *session) measureSizes(ctx context.Context, sizes string, replicas int) ([]scale.Figures, error) {
	var plans []*plan.Plan
	for size := range strings.SplitSeq(sizes, ",") {
		nodes, err := strconv.Atoi(size)
		if err != nil {
			return nil, fmt.Errorf("-nodes %s: want numbers with commas, such as 3,6", sizes)
		}
		p, err := scale.Plan(nodes, replicas)
		if err != nil {
			return nil, err
		}
		plans = append(plans, p)
	}
	binary, err := s.build(nil, false)
	if err != nil {
		return nil, err
	}
	runs := make([]scale.Figures, len(plans))
	for i, p := range plans {
		if runs[i], err = s.measure(ctx, binary, p); err != nil {
			return nil, fmt.Errorf("measure %d nodes: %w", p.Nodes, err)
		}
	}
	return runs, nil
}

// measure runs one plan in a process of its own, so that the memory of other runs does not count.
// It keeps the log of the nodes if the run fails, or with -keep.
func (s *session) measure(ctx context.Context, binary string, p *plan.Plan) (f scale.Figures, err error) {
	dir := director.Dir(filepath.Join(s.scratch, "scale"))
	defer os.RemoveAll(string(dir))
	if err := dir.WritePlan(p); err != nil {
		return f, err
	}
	cmd := exec.CommandContext(ctx, binary, "-test.run=^TestMeasure$", "-test.memprofilerate=16384")
	cmd.Dir, cmd.Env = string(dir), []string{"GOMAXPROCS=1"}
	out, err := cmd.CombinedOutput()
	kept := filepath.Join(s.out, fmt.Sprintf("scale-%d", p.Nodes))
	if err != nil || s.keep {
		_ = os.RemoveAll(dir.Disks())
		_ = os.RemoveAll(kept)
		_ = os.CopyFS(kept, os.DirFS(string(dir)))
	}
	if err != nil {
		return f, fmt.Errorf("%w; see %s\n%.2000s", err, kept, out)
	}
	text, err := os.ReadFile(filepath.Join(string(dir), scale.FiguresFile))
	if err == nil {
		err = json.Unmarshal(text, &f)
	}
	return f, err
}
