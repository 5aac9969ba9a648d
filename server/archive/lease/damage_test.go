package lease

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

func TestAChangedLeaseDoesNotFenceItsHolder(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		content, err := store.ReadAll(w.Context(), w.memory, Name(1), maxBytes)
		w.must(err)
		for pos := range int64(len(content) - 10) { // later leases may be a few bytes shorter
			w.memory.Damage(Name(1), pos)
			if time.Sleep(idleRenewInterval + heartbeatInterval); !n.State().Held {
				w.Fatalf("the lease is lost after a change of byte %d of %s", pos, content)
			}
		}
	})
}

// changePuts makes the store change the sixth byte of some objects.
func (w *world) changePuts(prefix string) {
	w.memory.Intercept(func(op storetest.Op, name string) (fault storetest.Fault) {
		if op == storetest.Put && strings.HasPrefix(name, prefix) {
			fault.Change = func(b []byte) []byte { b[5] ^= 0xff; return b }
		}
		return fault
	})
}

func TestAChangedTokenIsNoRival(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.newNode("original")
		w.changePuts(LeasesFolder + "/" + tokenPrefix(1))
		err := n.start()
		if w.memory.Intercept(nil); errors.Is(err, errStaleToken) {
			err = n.acquire()
		}
		w.must(err)
	})
}

func TestTheTokenOfALostDiskIsNoRival(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.refuseLease()
		if err := w.newNode("lost").start(); err == nil {
			w.Fatal("it has written its lease")
		}
		w.memory.Intercept(nil)
		n := w.newNode("new")
		n.joining = true
		if err := n.start(); !errors.Is(err, errStaleToken) {
			w.Fatal(err)
		}
		w.must(n.acquire())
	})
}

// The backup has objects of the node's lost disk. By a clock that went back, they are later than the
// first attempt of the new disk.
func TestANewDiskIsNoCopyUntilItHasHadTheLease(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.refuseLease()
		n := w.newNode("new")
		n.joining = true
		n.cluster.Ahead = func(context.Context, time.Time) (string, error) { return "it has written since", nil }
		if err := n.start(); err == nil {
			w.Fatal("it has written its lease")
		}
		w.memory.Intercept(nil)
		n.joining = false
		w.must(n.start())
		image := n.image("image")
		time.Sleep(time.Minute)
		n.stop()
		image.checkFenced("copy of the past")
	})
}

func TestANewDiskInACopyIsFenced(t *testing.T) {
	inBothStores(t, func(w *world) {
		w.running()
		n := w.newNode("new")
		n.joining = true
		n.cluster.Peers = func(context.Context) map[int32]State {
			return map[int32]State{2: {Checked: true, Copy: "yes", CopyIn: w.claim.ID()}}
		}
		ctx, cancel := context.WithTimeout(w.Context(), time.Minute)
		defer cancel()
		var err error
		n.Holder, err = New(Config{Store: n.opened, FS: n.fs, Record: recordPath, Node: 1, Joining: true})
		w.must(err)
		if err := n.Acquire(ctx, w.claim, n.cluster); !errors.Is(err, ErrFenced) {
			w.Errorf("beside the running original: %v", err)
		}
	})
}

func TestAChangedClaimDoesNotStay(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		w.changePuts(ClaimName)
		if err := w.claim.Write(w.Context(), n.opened); !errors.Is(err, store.ErrDamaged) {
			w.Errorf("write: %v", err)
		}
		if c, lost, err := ReadOrRecoverClaim(w.Context(), n.opened); c != w.claim || !lost || err != nil {
			w.Errorf("the claim is %v, lost %t: %v", c, lost, err)
		}
	})
}

func TestADamagedClaimIsRecoveredFromTheLeases(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		intact := w.claim.String()
		for pos := range len(intact) {
			for _, damaged := range []string{intact[:pos], intact[:pos] + "\xff" + intact[pos+1:]} {
				w.putClaim(damaged)
				if c, lost, err := ReadOrRecoverClaim(w.Context(), n.opened); c != w.claim || !lost || err != nil {
					w.Fatalf("with %q the claim is %v, lost %t: %v", damaged, c, lost, err)
				}
			}
		}
		if time.Sleep(idleRenewInterval + heartbeatInterval); n.State().Held {
			w.Error("the node keeps its lease, so it never writes the claim again")
		}
	})
}

func TestAnotherProgramsFileIsNoDamagedClaim(t *testing.T) {
	inBothStores(t, func(w *world) {
		checkRefused := func(n *node, content string) {
			w.putClaim(content)
			if _, lost, err := ReadOrRecoverClaim(w.Context(), n.opened); lost || !errors.Is(err, store.ErrSettings) {
				w.Errorf("with %q: lost %t, %v", content, lost, err)
			}
		}
		checkRefused(w.newNode("without a lease"), "kind: cluster")
		w.putClaim(w.claim.String())
		checkRefused(w.running(), `{"kind":"cluster"}`)
	})
}

func (w *world) putClaim(content string) {
	w.Helper()
	w.must(w.memory.Put(w.Context(), ClaimName, strings.NewReader(content), int64(len(content))))
}

// refuseLease makes each write of node 1's lease fail.
func (w *world) refuseLease() {
	w.memory.Intercept(func(op storetest.Op, name string) (fault storetest.Fault) {
		if op == storetest.Put && name == Name(1) {
			fault.Before = errors.New("the write does not reach the store")
		}
		return fault
	})
}
