package cli

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"balsa/internal/jsonform"
	"balsa/internal/safetext"
)

// Format is embedded by every command that prints a result.
type Format struct {
	Output string `short:"o" enum:"table,json" default:"table" help:"Output format: table or json."`
}

// JSON reports whether the user wants JSON.
func (o *Format) JSON() bool { return o.Output == "json" }

// PrintJSONLine writes one document and a line end, with one Write.
func PrintJSONLine(w io.Writer, document any, options ...json.Options) error {
	text, err := json.Marshal(document, jsonform.Stable, jsontext.EscapeForHTML(false), json.JoinOptions(options...))
	if err == nil {
		_, err = safetext.JSONWriter{W: Verbatim(w)}.Write(append(text, '\n'))
	}
	return err
}

// PrintJSON writes one indented document.
func PrintJSON(w io.Writer, document any) error {
	if err := PrintJSONLine(w, document, jsontext.WithIndent("  ")); err != nil {
		return fmt.Errorf("write JSON: %w", err)
	}
	return nil
}

// Grid is a table without lines: columns aligned, so that awk and a person both can read it.
// Numbers go right.
type Grid struct {
	header []any
	rows   [][]any
}

// NewGrid returns a table without rows.
func NewGrid(header ...any) *Grid { return &Grid{header: header} }

// Add adds a row.
func (g *Grid) Add(cells ...any) { g.rows = append(g.rows, cells) }

// Print writes the table. If that fails, the command fails when it has ended.
func (g *Grid) Print(w io.Writer) { _ = g.Write(w) }

// Write writes the table. A command uses it if it must not go on after a failure, for example to
// acknowledge messages that nobody saw.
func (g *Grid) Write(w io.Writer) error {
	t := table.NewWriter()
	t.SetStyle(plainStyle())
	t.AppendHeader(table.Row(g.header))
	var columns []table.ColumnConfig
	for i := range g.header {
		if len(g.rows) > 0 && isNumber(g.rows[0][i]) {
			columns = append(columns, table.ColumnConfig{Number: i + 1, Align: text.AlignRight, AlignHeader: text.AlignRight})
		}
	}
	t.SetColumnConfigs(columns)
	for _, row := range g.rows {
		cells := slices.Clone(row)
		for i, cell := range row { // escaped here, because the layout depends on their widths
			if written := fmt.Sprint(cell); !safetext.Plain(written) {
				cells[i] = safetext.Line(written)
			}
		}
		t.AppendRow(cells)
	}
	for line := range strings.Lines(t.Render()) {
		if _, err := fmt.Fprintln(w, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

func isNumber(cell any) bool {
	switch cell.(type) {
	case int, int16, int32, int64, uint64, float64, Number:
		return true
	}
	return false
}

// Number is a cell that aligns as a number but may have no value.
type Number string

// Count is a number cell: value, or a dash when unknown (Kafka writes -1).
func Count(value int64) Number {
	if value < 0 {
		return "-"
	}
	return Number(strconv.FormatInt(value, 10))
}

func plainStyle() table.Style {
	style := table.StyleDefault
	style.Box.PaddingLeft, style.Box.PaddingRight = "", "  "
	style.Options = table.OptionsNoBordersAndSeparators
	style.Format.Header = text.FormatUpper
	return style
}

// NodeList writes node ids the way Kafka's tools do: 1,2,3.
func NodeList(ids []int32) string {
	if len(ids) == 0 {
		return "-"
	}
	var b strings.Builder
	for i, id := range ids {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(strconv.Itoa(int(id)))
	}
	return b.String()
}
