package schemadef

import (
	"errors"
	"fmt"
	"slices"
)

const (
	maxFaults          = 10
	maxComparisonSteps = 5_000_000
	maxComparisonDepth = 10_000
)

// report collects the first faults of a comparison.
type report []Fault

func (r *report) add(path, format string, args ...any) {
	if len(*r) < maxFaults {
		r.merge(report{{Brief(errors.New(path)).Error(), Brief(fmt.Errorf(format, args...)).Error()}})
	}
}

func (r *report) merge(other report) {
	for _, f := range other {
		if len(*r) < maxFaults && !slices.Contains(*r, f) {
			*r = append(*r, f)
		}
	}
}

// steps limits the work of a comparison.
type steps struct{ spent, depth int }

// spend panics at the limits, so the caller needs Contain.
func (s *steps) spend(n int) {
	if s.spent += n; s.spent > maxComparisonSteps || s.depth > maxComparisonDepth {
		panic("it takes too many steps")
	}
}
