package raft

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"balsa/raft/internal/link"
)

func TestRemoteErrorsHaveCodes(t *testing.T) {
	for want, sent := range map[error]error{
		ErrNoService:      NoServiceError{7, 2},
		link.ErrMalformed: fmt.Errorf("%w: entry 3", link.ErrMalformed),
	} {
		body := encodeError(sent)
		reworded := append(body[:1:1], "other words"...)
		if err := decodeError(reworded); !errors.Is(err, want) {
			t.Errorf("%v with other words is not %v", sent, want)
		}
	}
}

func TestRelayedNoServiceIsKnownByItsText(t *testing.T) {
	const text = "no service 7 on node 2"
	if got := (NoServiceError{7, 2}).Error(); got != text {
		t.Errorf("got %q, want %q", got, text)
	}
	if err := decodeError(encodeError(errors.New(text))); !errors.Is(err, ErrNoService) {
		t.Errorf("%v is not ErrNoService", err)
	}
}

// A caller repeats a request that has found no service. So the error must not come from a service that has run.
func TestServiceCannotPassNoServiceOn(t *testing.T) {
	h := &Host{node: 2}
	_, local := h.Call(context.Background(), 2, 7, nil)
	for _, inner := range []error{local, decodeError(encodeError(NoServiceError{7, 3}))} {
		if !errors.Is(inner, ErrNoService) {
			t.Errorf("%v is not ErrNoService", inner)
		}
		if err := decodeError(encodeError(inner)); errors.Is(err, ErrNoService) {
			t.Errorf("a service that returns %q seems to be missing", inner)
		}
	}
}
