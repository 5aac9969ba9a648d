package recordcmd

import (
	"cmp"
	"fmt"
	"io"

	"balsa/internal/human"
)

// Place is where a record stands in the input.
type Place struct {
	Input string `json:"input"`
	Line  int    `json:"line,omitzero"` // from 1; 0 if the whole input is one record
}

func (p Place) String() string {
	if p.Line == 0 {
		return p.Input
	}
	return fmt.Sprintf("line %d of %s", p.Line, p.Input)
}

// printResume tells how far the input is stored, if the command has ended before all of it was.
// acknowledged is false with --acks 0.
func (s *Summary) printResume(w io.Writer, acknowledged bool) {
	from, stored := cmp.Or(s.FirstFailed, s.NotSent), s.Records+s.Duplicates
	if s.Unknown == 0 && s.NotSent == (Place{}) && (s.Failed == 0 || stored == 0) {
		return
	}
	switch {
	case stored == 0:
	case acknowledged:
		fmt.Fprintf(w, "stored: everything before %s\n", from)
	default:
		fmt.Fprintf(w, "sent without acknowledgement: everything before %s\n", from)
	}
	if s.Unknown > 0 {
		fmt.Fprintf(w, "unknown: %s from %s on may be stored or not\n", human.Plural(s.Unknown, "record"), from)
	}
	if refused := s.Failed - s.Unknown; refused > 0 {
		fmt.Fprintf(w, "refused: %s from %s on\n", human.Plural(refused, "record"), from)
	}
	if s.NotSent != (Place{}) {
		fmt.Fprintf(w, "not sent: everything from %s on\n", s.NotSent)
	}
	if s.Unknown > 0 || s.storedLater {
		fmt.Fprintf(w, "to resume, send the input from %s on; some records may then be stored twice\n", from)
	}
}
