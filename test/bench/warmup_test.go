package main

import (
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestRoundsAgree(t *testing.T) {
	for name, c := range map[string]struct {
		rounds [][]float64
		want   bool
	}{
		"no round":             {nil, false},
		"two rounds":           {[][]float64{{100}, {100}}, false},
		"at the tolerance":     {[][]float64{{100}, {110}, {105}}, true},
		"beyond the tolerance": {[][]float64{{100}, {110.1}, {105}}, false},
		"small steps add up":   {[][]float64{{100}, {108}, {116}}, false},
		"cold at first":        {[][]float64{{43}, {130}, {133}, {128}}, true},
		"not in a row":         {[][]float64{{130}, {133}, {90}, {128}}, false},
		"one figure differs":   {[][]float64{{100, 9}, {100, 7}, {100, 5}}, false},
		"nothing is served":    {[][]float64{{0}, {0}, {0}}, false},
		"not a number":         {[][]float64{{1}, {math.NaN()}, {1}}, false},
	} {
		if got := (warmth{rounds: c.rounds}).settled(); got != c.want {
			t.Errorf("%s: settled is %v", name, got)
		}
	}
}

func TestSettle(t *testing.T) {
	for _, c := range []struct {
		limit   time.Duration
		figures []float64
		want    string
	}{
		{5 * time.Minute, []float64{43, 90, 130, 133, 128}, "100 s, 5 rounds, settled"},
		{100 * time.Second, []float64{10, 20, 40, 50, 60}, "100 s, 5 rounds, **not settled** (50 %)"},
		{99 * time.Second, []float64{10, 20, 40, 50}, "80 s, 4 rounds, **not settled** (150 %)"},
		{8 * time.Second, []float64{1, 1, 1}, "6 s, 3 rounds, settled"},
		{0, nil, "none"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, err := settle(c.limit, func(n int, length time.Duration) ([]float64, error) {
				if n > len(c.figures) {
					return nil, errors.New("one round too many")
				}
				time.Sleep(length)
				return c.figures[n-1 : n], nil
			})
			if err != nil || w.String() != c.want {
				t.Errorf("limit %v: got %q, %v, want %q", c.limit, w, err, c.want)
			}
		})
	}
}
