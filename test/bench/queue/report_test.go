package main

import (
	"reflect"
	"testing"
)

func TestLatencyIsTheMedianOfEachFigure(t *testing.T) {
	r := results{Latencies: []latency{
		{System: "balsa", Workers: 1, P50: 1, P99: 30, Slices: []float64{1}},
		{System: "balsa", Workers: 1, P50: 2, P99: 10, Slices: []float64{2}},
		{System: "balsa", Workers: 1, P50: 9, P99: 20, Slices: []float64{3}},
		{System: "balsa", Workers: 100, P50: 99},
		{System: "rabbitmq", Workers: 1, P50: 99},
	}}
	want := latency{P50: 2, P99: 20, Slices: []float64{1, 2, 3}}
	if got := r.medianLatency("balsa", 1); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
