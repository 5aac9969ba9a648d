package raft

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/raft/internal/link"
)

// failingStore is a term store on a disk that fails until a certain time.
type failingStore struct {
	*hraft.InmemStore
	until time.Time
}

func (s *failingStore) SetUint64(key []byte, value uint64) error {
	if time.Now().Before(s.until) {
		return errors.New("input/output error")
	}
	return s.InmemStore.SetUint64(key, value)
}

// A replica that cannot store its term must wait. The library would end the whole process.
func TestTermWaitsForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		store := &failingStore{hraft.NewInmemStore(), time.Now().Add(time.Minute)}
		keeper := termKeeper{store, ctx, slog.New(slog.DiscardHandler)}
		if err := keeper.SetUint64(lastVoteTerm, 7); err == nil {
			t.Error("a vote that is not stored may not count")
		}
		if err := keeper.SetUint64(currentTerm, 7); err != nil {
			t.Fatal(err)
		}
		if term, err := store.GetUint64(currentTerm); err != nil || term != 7 {
			t.Errorf("term %d is stored (%v), want 7", term, err)
		}
		store.until = time.Now().Add(time.Hour)
		time.AfterFunc(time.Minute, cancel)
		if err := keeper.SetUint64(currentTerm, 8); err != nil {
			t.Errorf("while the group closes: %v", err)
		}
	})
}

// A group that is closing may have a term that it could not store, so it must not answer
// heartbeats.
func TestClosingGroupDoesNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, quick)
		defer c.stop()
		g := c.leader().group
		leader := c.connect(t)
		for _, closing := range []bool{false, true} {
			if closing {
				g.trans.cancel()
			}
			beat := binary.BigEndian.AppendUint64(g.id.appendTo(nil), 1)
			answer, err := leader.RoundTrip(link.FrameHeartbeats, beat)
			if err != nil {
				t.Fatal(err)
			}
			if answered := answer[1] != 0; answered == closing {
				t.Errorf("closing: %t, answered: %t", closing, answered)
			}
		}
	})
}
