package push

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/node/peer"
)

// A parcel waits in the consumer's node while that stands still.
func TestWokenNodeChecksItsLease(t *testing.T) {
	for pause, delivered := range map[time.Duration]bool{LeaseTime / 2: true, LeaseTime * 3 / 2: false} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			serve, woken := w.nodes[2].services[peer.Push], make(chan struct{})
			w.nodes[2].services[peer.Push] = func(ctx context.Context, from raft.NodeID, b []byte) ([]byte, error) {
				<-woken
				return serve(ctx, from, b)
			}
			paused := w.consume(2, 1, Profile{})
			time.Sleep(time.Minute)
			w.produce(1)
			time.Sleep(moment)
			w.cutOff(2)
			other := w.consume(3, 1, Profile{})
			time.Sleep(pause)
			other.acceptAll()
			close(woken)
			time.Sleep(moment)
			w.cutOff(0)
			time.Sleep(time.Second)
			if delivered {
				paused.want("0/1")
				other.want()
			} else {
				paused.want()
				other.want("0/2")
			}
			if !delivered && !w.nodes[2].InDoubt(1) {
				t.Error("the node does not know that its lease may have ended")
			}
		})
	}
}

func TestSlowAnswerProvesNoLease(t *testing.T) {
	var v validity
	at := func(second int64) time.Time { return time.Unix(1000+second, 0) }
	v.note(at(0), at(0), false)
	v.note(at(8), at(8), true)
	if !v.covers(at(0), at(16)) || v.covers(at(0), at(17)) {
		t.Error("a renewal does not count for trustTime")
	}
	if v.note(at(9), at(30), true); v.covers(at(0), at(30)) {
		t.Error("an answer counts from its arrival")
	}
	if v.note(at(30), at(30), true); v.covers(at(0), at(30)) || !v.covers(at(30), at(31)) {
		t.Error("a renewal covers the gap before it")
	}
}

func TestWatchedLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, p := newWorld(t), routing.Process{Node: 2}
		want := func(ended bool, after time.Duration) {
			t.Helper()
			time.Sleep(after)
			if got := w.nodes[1].Ended(map[routing.Process]bool{p: true})[p]; got != ended {
				t.Fatalf("ended: %v", got)
			}
		}
		release := sync.OnceFunc(w.nodes[2].Keep())
		defer release()
		want(false, 0)
		want(false, time.Minute)
		w.cutOff(2)
		want(false, LeaseTime-time.Second)
		want(true, 2*time.Second)
		want(true, time.Minute)
		w.cutOff(0)
		want(false, time.Second)
		release()
		want(true, LeaseTime+time.Second)
		w.nodes[1].Ended(nil)
		want(false, 0)
	})
}
