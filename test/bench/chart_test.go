package main

import (
	"encoding/xml"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestLogScale(t *testing.T) {
	s := logScale{low: 0.1, high: 100, from: 300, to: 0}
	for value, want := range map[float64]float64{0: 300, 0.1: 300, 1: 200, 10: 100, 100: 0} {
		if got := s.at(value); math.Abs(got-want) > 1e-6 {
			t.Errorf("%v is at %v, want %v", value, got, want)
		}
	}
}

func TestCurves(t *testing.T) {
	var r results
	r.add(spread{5000, 12}.String(), "balsa-3", sample{elapsed: time.Second, wanted: 5000, records: 900, p50: 30, p99: 40})
	r.add(spread{1000, 12}.String(), "balsa-3", sample{elapsed: time.Second, wanted: 1000, records: 1000, p50: 1, p99: 2})
	r.add(spread{1000, 100}.String(), "kafka-3", sample{elapsed: time.Second, wanted: 1000, records: 1000, p50: 1, p99: 2})
	want := []curve{{"balsa-3", []point{{1000, 1, 2, false}, {5000, 30, 40, true}}}}
	if got := r.curves([]string{"balsa-3", "kafka-3"}, []int{5000, 2000, 1000}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestChart(t *testing.T) {
	for name, c := range map[string]struct {
		curves        []curve
		dots, crosses int // in each panel
		texts         []string
	}{
		"two peers": {
			[]curve{
				{"balsa-3@/a&b", []point{{500, 0.8, 3, false}, {5000, 4, 20, false}}},
				{"kafka-3", []point{{500, 1, 9, false}, {5000, 900, 4000, true}}},
			},
			3, 1,
			[]string{"balsa-3@/a&b", "kafka-3", "0.1", "10,000", "0.5", "5"},
		},
		"one point without latency": {[]curve{{"control", []point{{1000, 0, 0, false}}}}, 1, 0, []string{"0.01", "0.1", "1"}},
	} {
		t.Run(name, func(t *testing.T) {
			svg := drawChart(c.curves)
			var got struct {
				Texts []string   `xml:"text"`
				Dots  []struct{} `xml:"circle"`
			}
			if err := xml.Unmarshal([]byte(svg), &got); err != nil || strings.Contains(svg, "NaN") || strings.Contains(svg, "Inf") {
				t.Fatalf("%v:\n%s", err, svg)
			}
			const inLegend = 1
			if crosses := strings.Count(svg, `class="behind"`); len(got.Dots) != 2*c.dots || crosses != 2*c.crosses+inLegend {
				t.Errorf("%d dots and %d crosses", len(got.Dots), crosses)
			}
			for _, want := range c.texts {
				if !slices.Contains(got.Texts, want) {
					t.Errorf("%q is not in %q", want, got.Texts)
				}
			}
		})
	}
}
