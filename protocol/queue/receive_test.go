package queue

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A poll that lasts must not keep a member from the other leaders, nor beyond its own wait.
func TestALongPollHoldsUpNoOtherLeader(t *testing.T) {
	q := newQueue(t, nil)
	polled, release := make(chan struct{}, 100), make(chan struct{})
	defer close(release)
	q.cluster.ControlKey(int16(kmsg.ShareFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		q.cluster.KeepControl()
		req, _ := r.(*kmsg.ShareFetchRequest)
		switch {
		case req.MaxWaitMillis == 0:
		case q.cluster.CurrentNode() != 0:
			q.cluster.SleepControl(func() { <-release })
		default:
			req.MaxWaitMillis = 1
			select {
			case polled <- struct{}{}:
			default:
			}
		}
		return nil, nil, false
	})
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	m, got := q.member(0), make(chan []Message)
	go func() {
		messages, _ := m.Receive(ctx, 1, time.Minute)
		got <- messages
	}()
	for range 2 {
		select {
		case <-polled:
		case <-got:
			t.Fatal("the first leader was not polled again")
		}
	}
	q.send("0x")
	if messages := <-got; values(messages) != "0x" {
		t.Fatalf("received %q", values(messages))
	}
	if messages, err := m.Receive(ctx, 1, 10*time.Millisecond); err != nil || len(messages) > 0 {
		t.Errorf("a short call: %q, %v", values(messages), err)
	}
}

func TestAfterATimeoutTheNextAcknowledgementFindsTheNewLeader(t *testing.T) {
	q := newQueue(t, nil)
	q.send("0a")
	m := q.member(0)
	held := q.receive(m, 1, time.Minute)
	if err := q.cluster.MoveTopicPartition("q", 0, 1); err != nil {
		t.Fatal(err)
	}
	over, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	m.Settle(over, Renew, 0, held[0].Receipt)
	var askedOld atomic.Bool
	q.cluster.ControlKey(int16(kmsg.ShareAcknowledge), func(kmsg.Request) (kmsg.Response, error, bool) {
		q.cluster.KeepControl()
		askedOld.CompareAndSwap(false, q.cluster.CurrentNode() == 0)
		return nil, nil, false
	})
	if q.done(m, Accept, held...); askedOld.Load() {
		t.Error("the old leader was asked")
	}
}
