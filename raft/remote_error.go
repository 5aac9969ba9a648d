package raft

import (
	"errors"
	"fmt"
	"strings"

	"balsa/raft/internal/link"
)

// Codes of errors that the caller recognizes with errors.Is. A code is the first byte of an error
// frame. An unknown one counts as codeOther.
const (
	codeOther uint8 = iota
	codeUnknownGroup
	codeNotLeader
	codeClosed
	codeNoService
	codeMalformed
)

// noServiceText begins the text of a NoServiceError. Never change it: a node that relays a call passes
// on only the text of an error.
const noServiceText = "no service "

// RemoteError is an error that another node has sent.
type RemoteError struct {
	Text string
	code uint8
}

func (e *RemoteError) Error() string { return "remote: " + e.Text }

// Unwrap returns the reason that balsa's own packages test for, or nil.
func (e *RemoteError) Unwrap() error {
	switch {
	case e.code == codeNoService, strings.HasPrefix(e.Text, noServiceText):
		return ErrNoService
	case e.code == codeMalformed:
		return link.ErrMalformed
	}
	return nil
}

// NoServiceError is a node's answer to a call of a service that it has not registered.
type NoServiceError struct {
	Service uint8
	Node    NodeID
}

func (e NoServiceError) Error() string {
	return fmt.Sprintf("%s%d on node %d", noServiceText, e.Service, e.Node)
}

// Unwrap returns ErrNoService.
func (NoServiceError) Unwrap() error { return ErrNoService }

// encodeError returns the body of a frameError: a code, then a text for people.
func encodeError(err error) []byte {
	// A wrapped one comes from a call that a service has made, and that service has run.
	_, noService := err.(NoServiceError) //nolint:errorlint // see above
	code := codeOther
	switch {
	case noService:
		code = codeNoService
	case errors.Is(err, ErrUnknownGroup):
		code = codeUnknownGroup
	case errors.Is(err, ErrNotLeader):
		code = codeNotLeader
	case errors.Is(err, ErrClosed):
		code = codeClosed
	case errors.Is(err, link.ErrMalformed):
		code = codeMalformed
	}
	return append([]byte{code}, err.Error()...)
}

// decodeError is the inverse of encodeError. body is not empty.
func decodeError(body []byte) error {
	switch body[0] {
	case codeUnknownGroup:
		return ErrUnknownGroup
	case codeNotLeader:
		return ErrNotLeader
	case codeClosed:
		return ErrClosed
	}
	return &RemoteError{Text: string(body[1:]), code: body[0]}
}
