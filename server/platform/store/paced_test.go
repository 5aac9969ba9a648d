package store_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

const mib = 1 << 20

// stalling stops once, after some bytes.
type stalling struct {
	io.Reader
	after int
	stall time.Duration
}

func (s *stalling) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if s.after -= n; s.after <= 0 {
		time.Sleep(s.stall)
		s.stall = 0
	}
	return n, err
}

func TestPacedUploads(t *testing.T) {
	for _, c := range []struct {
		name        string
		size        int
		backlog     int64
		stall, want time.Duration // want is for the upload and for reading it back
	}{
		{name: "a small object has no pause", size: 1000, backlog: 1000},
		{name: "the least rate", size: 16 * mib, backlog: 16 * mib, want: 500 * time.Millisecond},
		{name: "a backlog raises the rate", size: 16 * mib, backlog: 2560 * mib, want: 125 * time.Millisecond},
		{name: "no burst follows a stall", size: 16 * mib, backlog: 16 * mib, stall: time.Second, want: 1500 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, began := store.Paced(storetest.New(), c.backlog, 10*time.Second), time.Now()
				body := &stalling{bytes.NewReader(bytes.Repeat([]byte("0123"), c.size/4)), mib, c.stall}
				if err := store.PutChecked(t.Context(), s, "a", body, int64(c.size)); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(began); (took - c.want).Abs() > c.want/20 {
					t.Errorf("took %v, want about %v", took, c.want)
				}
			})
		})
	}
}

func TestAPacedUploadEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		err := store.Paced(storetest.New(), 0, time.Second).Put(ctx, "a", bytes.NewReader(make([]byte, 8*mib)), 8*mib)
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}
