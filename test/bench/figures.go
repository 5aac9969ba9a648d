package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"balsa/test/bench/measure"
)

// reference is the peer that every build of balsa is compared with.
const reference = "kafka-3"

// figure is one number of one peer in one pass.
type figure struct {
	pass       int
	value      float64
	steal      float64 // while it was measured
	unfinished bool    // the value is a time limit that has ended the measurement
	absolute   bool    // a ratio to another peer means nothing
}

// table has the figures of each row and peer. The zero value is empty.
type table struct {
	rows    []string // in the order in which they were first measured
	figures map[[2]string][]figure
}

func (t *table) add(row, peer string, f figure) {
	if t.figures == nil {
		t.figures = map[[2]string][]figure{}
	}
	if !slices.Contains(t.rows, row) {
		t.rows = append(t.rows, row)
	}
	t.figures[[2]string{row, peer}] = append(t.figures[[2]string{row, peer}], f)
}

// merge adds all figures of another table.
func (t *table) merge(other *table) {
	for _, row := range other.rows {
		for key, figures := range other.figures {
			if key[0] != row {
				continue
			}
			for _, f := range figures {
				t.add(row, key[1], f)
			}
		}
	}
}

// print writes the table and its legend, unless it is empty.
func (t *table) print(out io.Writer, title string, peers []string, legend string) {
	if len(t.rows) == 0 {
		return
	}
	of := func(row, peer string) []figure { return t.figures[[2]string{row, peer}] }
	compare(out, title, t.rows, peers, of, figureCell, figureRatio)
	fmt.Fprintf(out, "\n%s\n\n", legend)
}

// compare writes a table with a column for each peer, for each comparison and for the steal.
func compare[T stolen](out io.Writer, title string, names, peers []string,
	of func(row, peer string) []T, cell func([]T) string, ratio func(one, other []T) string,
) {
	pairs := comparisons(peers)
	rows := [][]string{slices.Concat([]string{title}, peers)}
	for _, pair := range pairs {
		rows[0] = append(rows[0], pair[0]+" ÷ "+pair[1])
	}
	rows[0] = append(rows[0], "steal")
	for _, name := range names {
		row, steal := []string{name}, 0.0
		for _, peer := range peers {
			row = append(row, cell(of(name, peer)))
			steal = max(steal, highestSteal(of(name, peer)))
		}
		for _, pair := range pairs {
			row = append(row, ratio(of(name, pair[0]), of(name, pair[1])))
		}
		rows = append(rows, append(row, percent(steal)))
	}
	measure.Table(out, rows)
}

// comparisons pairs the first peer with each other one, and each other balsa with the reference.
func comparisons(peers []string) (pairs [][2]string) {
	for _, name := range peers[1:] {
		pairs = append(pairs, [2]string{peers[0], name})
	}
	for _, name := range peers[1:] {
		if isBalsa(name) && slices.Contains(peers, reference) {
			pairs = append(pairs, [2]string{name, reference})
		}
	}
	return pairs
}

// figureCell has the median of the passes. If a pass did not finish, it has every pass.
func figureCell(all []figure) string {
	if len(all) == 0 {
		return "–"
	}
	if slices.ContainsFunc(all, func(f figure) bool { return f.unfinished }) {
		texts := make([]string, len(all))
		for i, f := range all {
			if texts[i] = short(f.value); f.unfinished {
				texts[i] = "**not after " + texts[i] + "**"
			}
		}
		return strings.Join(texts, ", ")
	}
	m := measure.Median(measure.Each(all, func(f figure) float64 { return f.value }))
	if all[0].absolute {
		return fmt.Sprintf("%.2f", m)
	}
	return short(m)
}

// figureRatio returns the median of the ratios within the passes that both peers have.
func figureRatio(one, other []figure) string {
	var above, below []float64
	for _, a := range one {
		for _, b := range other {
			if a.absolute || a.unfinished || b.unfinished {
				return "–"
			}
			if a.pass == b.pass {
				above, below = append(above, a.value), append(below, b.value)
			}
		}
	}
	return measure.Ratio(above, below)
}
