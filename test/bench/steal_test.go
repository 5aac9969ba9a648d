package main

import (
	"context"
	"slices"
	"testing"

	"balsa/test/bench/measure"
)

func TestLeastStolen(t *testing.T) {
	const interrupted = -1
	for name, c := range map[string]struct {
		steals []float64 // of all attempts that must be made
		kept   int
	}{
		"at the limit":          {[]float64{0.05}, 0},
		"beyond the limit":      {[]float64{0.051, 0.05}, 1},
		"the first is the best": {[]float64{0.1, 0.3, 0.2}, 0},
		"the second is":         {[]float64{0.3, 0.1, 0.2}, 1},
		"the third is":          {[]float64{0.2, 0.3, 0.1}, 2},
		"a tie":                 {[]float64{0.2, 0.2, 0.2}, 0},
		"an error at once":      {[]float64{interrupted}, 0},
		"an error later":        {[]float64{0.2, interrupted}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			made := 0
			kept, err := leastStolen(0.05, func() (int, float64, error) {
				if made++; made > len(c.steals) {
					t.Fatal("one attempt too many")
				}
				if c.steals[made-1] == interrupted {
					return made - 1, 0, context.Canceled
				}
				return made - 1, c.steals[made-1], nil
			})
			if kept != c.kept || made != len(c.steals) || (err != nil) != slices.Contains(c.steals, interrupted) {
				t.Errorf("kept attempt %d of %d: %v", kept, made, err)
			}
		})
	}
}

func TestMergeKeepsPassAndSteal(t *testing.T) {
	var all results
	first, second := &results{pass: 0}, &results{pass: 1}
	first.add("row", "a", sample{cost: measure.Cost{Steal: 0.1}})
	second.add("row", "a", sample{cost: measure.Cost{Steal: 0.02}})
	second.java.add("z", "a", figure{pass: 1})
	second.java.add("y", "b", figure{pass: 1, steal: 0.3})
	all.merge(first)
	if got := all.steal(); got != 0.1 {
		t.Errorf("the steal of a sample is %v", got)
	}
	all.merge(second)
	if got := all.steal(); got != 0.3 {
		t.Errorf("the steal with a figure is %v", got)
	}
	if got := all.samples["row"]["a"]; len(got) != 2 || got[0].pass != 0 || got[1].pass != 1 {
		t.Errorf("the samples are %+v", got)
	}
	if !slices.Equal(all.java.rows, []string{"z", "y"}) || len(all.java.figures) != 2 {
		t.Errorf("the table is %+v", all.java)
	}
}
