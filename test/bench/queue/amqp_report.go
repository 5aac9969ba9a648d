package main

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"balsa/test/bench/measure"
)

// figureTable has the figures of all passes. The zero value is empty.
type figureTable struct {
	rows  []string // in the order in which they were first measured
	cells map[cell]byPass
}

type cell struct{ row, system string }

// byPass has the values of a cell. It lacks the passes that have failed.
type byPass map[int]float64

func (t *figureTable) add(system string, pass int, figures []figure) {
	if t.cells == nil {
		t.cells = map[cell]byPass{}
	}
	for _, f := range figures {
		if !slices.Contains(t.rows, f.name) {
			t.rows = append(t.rows, f.name)
		}
		at := cell{f.name, system}
		if t.cells[at] == nil {
			t.cells[at] = byPass{}
		}
		t.cells[at][pass] = f.value
	}
}

// print writes a column for each system, and the ratios of the first system to the others.
func (t *figureTable) print(out io.Writer, systems []string) {
	header := slices.Concat([]string{""}, systems)
	for _, name := range systems[1:] {
		header = append(header, systems[0]+" ÷ "+name)
	}
	rows := [][]string{header}
	for _, name := range t.rows {
		row := []string{name}
		for _, system := range systems {
			row = append(row, t.cells[cell{name, system}].String())
		}
		for _, system := range systems[1:] {
			row = append(row, t.cells[cell{name, systems[0]}].ratio(t.cells[cell{name, system}]))
		}
		rows = append(rows, row)
	}
	measure.Table(out, rows)
	fmt.Fprintln(out, "\nCells are medians of the passes, with their range. "+
		"÷ is the median of the ratios within each pass.")
}

// String returns the median, and the range of several passes.
func (p byPass) String() string {
	values := slices.Sorted(maps.Values(p))
	switch len(values) {
	case 0:
		return "–"
	case 1:
		return number(values[0])
	}
	return fmt.Sprintf("%s (%s to %s)",
		number(measure.Median(values)), number(values[0]), number(values[len(values)-1]))
}

// ratio compares the passes that both cells have.
func (p byPass) ratio(other byPass) string {
	var above, below []float64
	for pass, value := range p {
		if divisor, ok := other[pass]; ok {
			above, below = append(above, value), append(below, divisor)
		}
	}
	return measure.Ratio(above, below)
}

func number(value float64) string {
	if value < 100 {
		return fmt.Sprintf("%.2f", value)
	}
	return measure.Count(int(value))
}
