package director

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// Dir is the directory with the files of one run.
type Dir string

func (d Dir) file(name string) string { return filepath.Join(string(d), name) }

// PlanFile has the plan, as JSON.
func (d Dir) PlanFile() string { return d.file("plan.json") }

// LogFile has the steps and the logs of all nodes. Each line begins with the time in seconds.
func (d Dir) LogFile() string { return d.file("log.txt") }

// HistoryFile has the events of a run with violations, one in each line.
func (d Dir) HistoryFile() string { return d.file("history.txt") }

// OldData has a folder for each node of a plan that inherits data, named by its id.
func (d Dir) OldData() string { return d.file("old") }

// Disks has the real files of the nodes.
func (d Dir) Disks() string { return d.file("disks") }

// WritePlan creates the directory with a plan.
func (d Dir) WritePlan(p *plan.Plan) error {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return err
	}
	return WritePlan(d.PlanFile(), p)
}

// WritePlan writes a file such as PlanFile.
func WritePlan(path string, p *plan.Plan) error { return writeJSON(path, p) }

// ReadPlan reads PlanFile.
func (d Dir) ReadPlan() (*plan.Plan, error) { return ReadPlan(d.PlanFile()) }

// ReadPlan reads a file such as PlanFile.
func ReadPlan(path string) (*plan.Plan, error) {
	p := new(plan.Plan)
	return p, readJSON(path, p)
}

// WriteResult writes the result, and the history if there are violations.
func (d Dir) WriteResult(r Result, h *history.History) error {
	if len(r.Violations) > 0 {
		var text bytes.Buffer
		for _, e := range h.Events(func(*history.Event) bool { return true }) {
			fmt.Fprintln(&text, e)
		}
		if err := os.WriteFile(d.HistoryFile(), text.Bytes(), 0o600); err != nil {
			return err
		}
	}
	return writeJSON(d.file("result.json"), r)
}

// ReadResult returns an error if the run has not come to its end.
func (d Dir) ReadResult() (r Result, err error) {
	err = readJSON(d.file("result.json"), &r)
	return r, err
}

func writeJSON(path string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o600)
}

func readJSON(path string, v any) error {
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}
