package main

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"

	"balsa/test/bench/measure"
)

// curve is the latency of one peer over rising rates.
type curve struct {
	peer   string
	points []point
}

type point struct {
	rate     int
	p50, p99 float64 // ms
	behind   bool    // the peer did not keep up
}

// curves returns the medians of the passes, for the peers that have any of the rates.
func (r *results) curves(peers []string, rates []int) (all []curve) {
	for _, name := range peers {
		c := curve{peer: name}
		for _, rate := range slices.Sorted(slices.Values(rates)) {
			if s := r.samples[spread{rate, curvePartitions}.String()][name]; len(s) > 0 {
				c.points = append(c.points, point{rate, median(s, sample.ms50), median(s, sample.ms99), behind(s)})
			}
		}
		if len(c.points) > 0 {
			all = append(all, c)
		}
	}
	return all
}

// The layout of the chart, in pixels. It has two panels side by side, and the legend below them.
const (
	chartWidth  = 780
	panelLeft   = 64
	panelTop    = 30
	panelWidth  = 336
	panelHeight = 240
	panelGap    = 32
	legendTop   = panelTop + panelHeight + 66
	legendRow   = 20
)

// The chart has no background. Its colours are of middle brightness, so they show on white and on
// black. The lines differ in their dashes too, for readers who cannot tell the colours apart.
const chartInk = "#777f89"

var chartLines = []struct{ colour, dashes string }{
	{"#2f81f7", "none"}, {"#d9730d", "7 3"}, {"#1a9e6e", "2 3"}, {"#b660d6", "9 3 2 3"}, {"#e0506a", "4 4"}, {chartInk, "12 4"},
}

// logScale maps values to pixels.
type logScale struct{ low, high, from, to float64 }

func (s logScale) at(value float64) float64 {
	if s.low == s.high {
		return (s.from + s.to) / 2
	}
	return s.from + (s.to-s.from)*math.Log(max(value, s.low)/s.low)/math.Log(s.high/s.low)
}

// chart is an SVG document while it is written.
type chart struct {
	strings.Builder

	curves    []curve
	rates     []int
	low, high int // the latency axis goes from 10^low to 10^high ms
}

// drawChart returns an SVG document with p50 and p99 over the rate. Both axes are logarithmic.
// There must be a curve, and each must have a point.
func drawChart(curves []curve) string {
	c := &chart{curves: curves}
	least, most := math.Inf(1), 0.0
	for _, one := range curves {
		for _, p := range one.points {
			c.rates, least, most = append(c.rates, p.rate), min(least, p.p50), max(most, p.p99)
		}
	}
	slices.Sort(c.rates)
	c.rates = slices.Compact(c.rates)
	const shortest = 0.01 // ms; 0 has no logarithm
	c.low = int(math.Floor(math.Log10(max(least, shortest))))
	c.high = max(c.low+1, int(math.Ceil(math.Log10(max(most, shortest)))))
	fmt.Fprintf(c, `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" role="img" `+
		`font-family="sans-serif" font-size="13" fill="%s">`+"\n<title>Latency over load</title>\n",
		chartWidth, legendTop+legendRow*(len(curves)/legendColumns)+12, chartInk)
	c.panel(panelLeft, "p50 in ms", func(p point) float64 { return p.p50 })
	c.panel(panelLeft+panelWidth+panelGap, "p99 in ms", func(p point) float64 { return p.p99 })
	c.text(panelLeft+panelWidth+panelGap/2, panelTop+panelHeight+40, "middle",
		fmt.Sprintf("thousand records/s of %s B over %s", measure.Count(pacedSize), plural(curvePartitions)))
	c.legend()
	return c.String() + "</svg>\n"
}

func (c *chart) panel(left float64, title string, latency func(point) float64) {
	const inset, bottom = 14, panelTop + panelHeight
	x := logScale{float64(c.rates[0]), float64(slices.Max(c.rates)), left + inset, left + panelWidth - inset}
	y := logScale{math.Pow10(c.low), math.Pow10(c.high), bottom, panelTop}
	c.text(left+panelWidth/2, panelTop-12, "middle", title)
	grid := func(path string, args ...any) {
		fmt.Fprintf(c, `<path d="%s" stroke="%s" stroke-opacity="0.3"/>`+"\n", fmt.Sprintf(path, args...), chartInk)
	}
	for power := c.low; power <= c.high; power++ {
		value := math.Pow10(power)
		grid("M%.1f %.1fh%d", left, y.at(value), panelWidth)
		label := fmt.Sprint(value)
		if power > 0 {
			label = measure.Count(int(value))
		}
		if left == panelLeft { // the panels share the axis
			c.text(left-8, y.at(value)+4, "end", label)
		}
	}
	for _, rate := range c.rates {
		grid("M%.1f %dV%d", x.at(float64(rate)), panelTop, bottom)
		c.text(x.at(float64(rate)), bottom+18, "middle", fmt.Sprint(float64(rate)/1000))
	}
	for i, one := range slices.Backward(c.curves) { // the first peer lies on top
		var corners []string
		for _, p := range one.points {
			corners = append(corners, fmt.Sprintf("%.1f,%.1f", x.at(float64(p.rate)), y.at(latency(p))))
		}
		colour := c.line(i, strings.Join(corners, " "))
		for _, p := range one.points {
			c.mark(x.at(float64(p.rate)), y.at(latency(p)), colour, p.behind)
		}
	}
}

const legendColumns = 4

func (c *chart) legend() {
	place := func(i int) (x, y float64) {
		return float64(panelLeft + i%legendColumns*(chartWidth-panelLeft)/legendColumns), float64(legendTop + i/legendColumns*legendRow)
	}
	for i, one := range c.curves {
		x, y := place(i)
		c.line(i, fmt.Sprintf("%.1f,%.1f %.1f,%.1f", x, y-4, x+28, y-4))
		c.text(x+36, y, "start", one.peer)
	}
	x, y := place(len(c.curves))
	c.mark(x+20, y-4, chartInk, true)
	c.text(x+36, y, "start", "did not keep up")
}

// line draws in the style of a curve, and returns its colour.
func (c *chart) line(curve int, corners string) string {
	style := chartLines[curve%len(chartLines)]
	fmt.Fprintf(c, `<polyline points="%s" fill="none" stroke="%s" stroke-width="2" stroke-dasharray="%s"/>`+"\n", corners, style.colour, style.dashes)
	return style.colour
}

// mark draws a dot, or a cross for a rate that the peer did not keep up with.
func (c *chart) mark(x, y float64, colour string, behind bool) {
	if behind {
		fmt.Fprintf(c, `<path class="behind" d="M%.1f %.1fl12 12m0-12l-12 12" stroke="%s" stroke-width="2.5"/>`+"\n", x-6, y-6, colour)
	} else {
		fmt.Fprintf(c, `<circle cx="%.1f" cy="%.1f" r="3.5" fill="%s"/>`+"\n", x, y, colour)
	}
}

func (c *chart) text(x, y float64, anchor, text string) {
	fmt.Fprintf(c, `<text x="%.1f" y="%.1f" text-anchor="%s">%s</text>`+"\n", x, y, anchor, html.EscapeString(text))
}
