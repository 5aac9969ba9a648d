package measure

import (
	"bytes"
	"testing"
)

// Payload is a released name, and nothing else in this module uses it.
func TestPayloadIsTheSameEachTime(t *testing.T) {
	if b := Payload(); len(b) != 8<<20 || !bytes.Equal(b, Payload()) {
		t.Errorf("got %d bytes, want the same 8 MiB each time", len(b))
	}
}
