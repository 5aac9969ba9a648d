package raft

import (
	"strings"

	"balsa/raft/internal/link"
)

// This file has what serves only to talk to nodes of release 0.5.

// Release 0.5 has no codes for two errors. It sends these texts, and searches for them.
const (
	noServiceText = "no service " // the beginning of the text; the number of the service follows
	malformedText = "malformed frame"
)

// withMalformedText makes sure that release 0.5 recognizes the text of a malformed frame.
func withMalformedText(text string) string {
	if strings.Contains(text, malformedText) {
		return text
	}
	return malformedText + ": " + text
}

// reasonInText returns the error that a text without a code stands for, or nil.
func reasonInText(text string) error {
	switch {
	case strings.HasPrefix(text, noServiceText):
		return ErrNoService
	case strings.Contains(text, malformedText):
		return link.ErrMalformed
	}
	return nil
}
