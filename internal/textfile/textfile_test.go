package textfile

import (
	"io"
	"strings"
	"testing"
)

func TestDecode(t *testing.T) {
	for file, want := range map[string]string{
		"": "", "a": "a", "\ufeff": "", "\ufeffä\r\n": "ä\r\n", "a\ufeff": "a\ufeff", "\xe4\xff\x00": "\xe4\xff\x00",
		"\xff\xfe\xe4\x00b\x00": "äb", "\xfe\xff\x00\xe4": "ä", "\xff\xfea\x00b": "a\ufffd",
	} {
		read, err := io.ReadAll(NewReader(strings.NewReader(file)))
		if got := Decode(file); got != want || string(read) != want || err != nil {
			t.Errorf("%q is %q, and as a stream %q, %v; want %q", file, got, read, err, want)
		}
	}
}
