package backup

import (
	"context"
	"errors"
	"io"
	"time"

	"balsa/internal/timers"
	"balsa/server/platform/store"
)

// retrying is a store that repeats failed reads, and continues broken ones. A restore makes many
// thousands of requests, and must not end because one of them fails.
type retrying struct{ store.Store }

// Retrying returns a store that repeats failed reads as a Reader does.
func Retrying(s store.Store) store.Store { return retrying{s} }

// RetryingOpened is Retrying for both views of a store. Work of many reads needs it: under Retry
// all of them would have to succeed in a row.
func RetryingOpened(s *store.Opened) *store.Opened {
	repeating := *s
	repeating.Store, repeating.Plain = retrying{s.Store}, retrying{s.Plain}
	return &repeating
}

// attempts and firstPause give a request about half a minute.
const (
	attempts   = 9
	firstPause = 100 * time.Millisecond
)

// Retry calls request until it succeeds, fails for good, or has failed for half a minute. Calls may
// nest: if an inner one gives up, the outer ones do too.
func Retry(ctx context.Context, request func() error) error {
	for attempt, pause := 1, firstPause; ; attempt, pause = attempt+1, 2*pause {
		switch err := request(); {
		case err == nil || isFinal(err):
			return err
		case attempt == attempts:
			return exhaustedError{err}
		case !timers.Sleep(ctx, pause):
			return err
		}
	}
}

// exhaustedError is the error of the last attempt of a Retry.
type exhaustedError struct{ error }

func (e exhaustedError) Unwrap() error { return e.error }

func isFinal(err error) bool {
	_, exhausted := errors.AsType[exhaustedError](err)
	return exhausted || store.IsLoss(err) || errors.Is(err, store.ErrSettings)
}

func (p retrying) List(ctx context.Context, folder string) (names []string, err error) {
	err = Retry(ctx, func() error {
		names, err = p.Store.List(ctx, folder)
		return err
	})
	return names, err
}

func (p retrying) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	var size int64
	b := &resumingBody{pos: from}
	b.open = func() error {
		rest := length
		if length != store.ToEnd {
			rest -= b.pos - from
		}
		return Retry(ctx, func() (err error) {
			b.body, size, err = p.Store.Get(ctx, name, b.pos, rest)
			return err
		})
	}
	if err := b.open(); err != nil {
		return nil, 0, err
	}
	return b, size, nil
}

// resumingBody asks for the rest of an object if its connection breaks.
type resumingBody struct {
	body     io.ReadCloser // nil after open has failed
	open     func() error
	pos      int64
	failures int // without progress
	err      error
}

func (b *resumingBody) Read(p []byte) (n int, _ error) {
	for n == 0 && b.err == nil && len(p) > 0 {
		if n, b.err = b.body.Read(p); n > 0 {
			b.pos, b.failures = b.pos+int64(n), 0
		}
		if b.err != nil && !errors.Is(b.err, io.EOF) && !isFinal(b.err) && b.failures < attempts {
			b.failures++
			_ = b.Close() // it is broken
			b.err = b.open()
		}
	}
	return n, b.err
}

func (b *resumingBody) Close() error {
	body := b.body
	if b.body = nil; body == nil {
		return nil
	}
	return body.Close()
}
