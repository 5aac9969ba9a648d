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
		if got := (warmth{rounds: c.rounds}).stable(); got != c.want {
			t.Errorf("%s: settled is %v", name, got)
		}
	}
}

func TestStabilize(t *testing.T) {
	const noisy = -1 // a round with too much steal
	for _, c := range []struct {
		peer    string
		limit   time.Duration
		figures []float64
		want    string
	}{
		{"kafka-3", 5 * time.Minute, []float64{43, 90, 130, 133, 128}, "100 s, 5 rounds, settled"},
		{"kafka-3", 100 * time.Second, []float64{10, 20, 40, 50, 60}, "100 s, 5 rounds, **not settled** (50 %)"},
		{"kafka-3", 99 * time.Second, []float64{10, 20, 40, 50}, "80 s, 4 rounds, **not settled** (150 %)"},
		{"kafka-3", 5 * time.Minute, []float64{130, noisy, 133, noisy, 128}, "100 s, 5 rounds, 2 with too much steal, settled"},
		{"kafka-3", 80 * time.Second, []float64{noisy, noisy, noisy, noisy}, "80 s, 4 rounds, 4 with too much steal, **not settled**"},
		{elasticMQ, 8 * time.Second, []float64{1, 1, 1}, "6 s, 3 rounds, settled"},
		{"kafka-3", 0, nil, "none"},
		{"balsa-3", 5 * time.Minute, []float64{noisy}, "20 s, 1 round, no JVM"},
		{"balsa-3", 0, nil, "none"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, left := &settings{warmUp: c.limit, mostSteal: 0.05}, c.figures
			w, err := s.stabilize(c.peer, func(length time.Duration) ([]float64, float64, error) {
				if len(left) == 0 {
					return nil, 0, errors.New("one round too many")
				}
				time.Sleep(length)
				figure := left[0]
				if left = left[1:]; figure == noisy {
					return []float64{50}, 0.051, nil
				}
				return []float64{figure}, 0.05, nil
			})
			if err != nil || w.String() != c.want {
				t.Errorf("%s, limit %v: got %q, %v, want %q", c.peer, c.limit, w, err, c.want)
			}
		})
	}
}
