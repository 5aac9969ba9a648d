package plan

import (
	"cmp"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestScenarios(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range Scenarios() {
		if !strings.Contains(string(readme), "`"+s.Name+"`") {
			t.Errorf("test/sim/README.md lacks the scenario %s", s.Name)
		}
		for seed := range uint64(20) {
			p := s.Plan(seed, 6)
			if !reflect.DeepEqual(p, s.Plan(seed, 6)) {
				t.Fatalf("%s has two plans for seed %d", s.Name, seed)
			}
			inOrder := slices.IsSortedFunc(p.Steps, func(a, b Step) int { return cmp.Compare(a.Round, b.Round) })
			if p.Calm() || p.Steps[0].Round != 1 || !inOrder {
				t.Fatalf("%s needs faults, in rounds from 1 on: %v", s.Name, p)
			}
		}
	}
}
