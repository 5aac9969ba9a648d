package commands

import (
	"testing"
)

func TestManualKeepsExamples(t *testing.T) {
	var m manual
	m.text("Print %q\\n.\n.dots begin lines\n\nExample:\n  balsa -b x\n\n  balsa 'y'\nThe end")
	want := "Print %q\\en.\n\\&.dots begin lines\n.PP\nExample:\n.nf\n  balsa \\-b x\n.PP\n  balsa 'y'\n.fi\nThe end\n"
	if m.String() != want {
		t.Errorf("got\n%s\nwant\n%s", m.String(), want)
	}
}
