package raft

import (
	"errors"
	"testing"

	"balsa/raft/internal/link"
)

func TestErrorTextsOfRelease05(t *testing.T) {
	for _, c := range []struct {
		text         string
		sent, reason error
	}{
		{"no service 7 on node 2", noServiceError{7, 2}, ErrNoService},
		{"malformed frame: cut", frameErr(errors.New("cut")), link.ErrMalformed},
	} {
		if got := string(encodeError(c.sent)[1:]); got != c.text {
			t.Errorf("release 0.5 gets %q, and expects %q", got, c.text)
		}
		if err := decodeError(append([]byte{codeOther}, c.text...)); !errors.Is(err, c.reason) {
			t.Errorf("%q of release 0.5 is not %v", c.text, c.reason)
		}
	}
}
