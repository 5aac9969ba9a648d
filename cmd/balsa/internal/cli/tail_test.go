package cli

import (
	"io"
	"os"
	"strings"
	"testing"
)

func TestTailKeepsLastLine(t *testing.T) {
	for output, want := range map[string]string{
		"": "", "one\r\n  two \n\n": "two", "10 %\r99 %\rfailed": "failed", strings.Repeat("x\n", 1<<17) + "end": "end",
		"\x1b[1;31mred\n\x1b[0m": "red",
	} {
		var passed strings.Builder
		tail, err := NewTail(&passed)
		if err != nil {
			t.Fatal(err)
		}
		_, err = tail.Pipe.WriteString(output)
		if got := tail.LastLine(); err != nil || got != want || passed.String() != output {
			t.Errorf("%.20q: last line %q, %d bytes passed on, %v", output, got, passed.Len(), err)
		}
	}
}

// A process that the child leaves behind neither holds LastLine up, nor loses its output.
func TestTailOutlivesChild(t *testing.T) {
	passed, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer passed.Close()
	tail, err := NewTail(to)
	if err != nil {
		t.Fatal(err)
	}
	background := tail.Pipe
	tail.Pipe = nil
	tail.LastLine()
	_, err = background.WriteString("late")
	_, _ = background.Close(), to.Close()
	if got, _ := io.ReadAll(passed); err != nil || string(got) != "late" {
		t.Errorf("passed on %q, %v", got, err)
	}
}
