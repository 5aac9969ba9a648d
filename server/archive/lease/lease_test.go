package lease

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
	"balsa/server/platform"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// world is a store with a claim.
type world struct {
	*testing.T
	memory *storetest.Memory
	claim  Claim
}

// node is a data directory of node 1, and the process that runs in it.
type node struct {
	*Holder
	w       *world
	name    string
	fs      vfs.FS
	opened  *store.Opened
	cluster Cluster
	joining bool
	used    bool
	boot    string
	end     func() // of Keep
}

// inBothStores runs a test with and without conditional writes.
func inBothStores(t *testing.T, test func(*world)) {
	for name, conditional := range map[string]bool{"conditional": true, "unconditional": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{T: t, memory: storetest.New()}
				w.memory.SetConditional(conditional)
				opened := w.newNode("").opened
				w.claim = NewClaim(opened, "c", 1)
				w.must(w.claim.Write(t.Context(), opened))
				test(w)
			})
		})
	}
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) newNode(name string) *node {
	opened, err := store.Wrap(w.memory, "")
	w.must(err)
	n := &node{w: w, name: name, fs: vfs.NewMem(), opened: opened, end: func() {}}
	n.cluster = Cluster{
		Peers: func(context.Context) map[int32]State { return nil },
		Ahead: func(context.Context, time.Time) (string, error) { return "", nil },
	}
	w.must(n.fs.MkdirAll("data"))
	w.Cleanup(func() { n.end() })
	return n
}

// running returns a node that has had its lease for a while, and is idle.
func (w *world) running() *node {
	n := w.newNode("original")
	w.must(n.start())
	time.Sleep(time.Minute + time.Second)
	return n
}

const recordPath = "data/" + RecordFile

func (n *node) image(name string) *node {
	image := n.w.newNode(name)
	if b, err := n.fs.ReadFile(recordPath); err == nil {
		n.w.must(platform.ReplaceFile(image.fs, recordPath, b))
	}
	return image
}

func (n *node) start() (err error) {
	n.Holder, err = New(Config{
		Store: n.opened, FS: n.fs, Record: recordPath, Node: 1, Holder: n.name, Instance: n.name + n.boot,
		Joining: n.joining, Used: n.used, Backup: true, Logger: slog.New(slog.DiscardHandler),
	})
	n.w.must(err)
	return n.acquire()
}

func (n *node) acquire() error {
	if err := n.Acquire(n.w.Context(), n.w.claim, n.cluster); err != nil {
		return err
	}
	n.keep()
	return nil
}

func (n *node) keep() {
	ctx, cancel := context.WithCancel(context.Background())
	var keeping sync.WaitGroup
	keeping.Go(func() { n.Keep(ctx, func(error) {}) })
	n.end = func() { cancel(); keeping.Wait() }
}

func (n *node) stop() {
	n.end()
	n.w.must(n.Release(n.w.Context()))
}

func (n *node) put() error { return n.Guarded().Put(n.w.Context(), "x", strings.NewReader("x"), 1) }

// checkFenced starts a node, and fails unless that changes nothing in the store.
func (n *node) checkFenced(says string) {
	n.w.Helper()
	before := n.opened.Counts()
	err := n.start()
	if !errors.Is(err, ErrFenced) || !strings.Contains(n.State().Copy, says) {
		n.w.Errorf("%s: %v, want it fenced: %s", n.name, err, says)
	}
	err = errors.Join(n.put(), n.Guarded().Delete(n.w.Context(), "x"))
	if after := n.opened.Counts(); !errors.Is(err, ErrNotHeld) || after.Puts != before.Puts || after.Deletes != before.Deletes {
		n.w.Errorf("%s: %v, with the requests %+v", n.name, err, after)
	}
}

func TestAnImageOfAnyAgeIsFencedBesideItsOriginal(t *testing.T) {
	inBothStores(t, func(w *world) {
		original := w.running()
		for _, age := range []time.Duration{0, time.Second, time.Hour} {
			image := original.image("image")
			time.Sleep(age)
			if image.checkFenced("copy of the past"); image.State().Rival != "original" {
				w.Errorf("rival %q", image.State().Rival)
			}
			w.must(original.put())
		}
		w.newNode("that has had no lease").checkFenced("copy of the past")
	})
}

func TestAnImageIsFencedInPlaceOfAnOriginalThatHasWrittenSince(t *testing.T) {
	inBothStores(t, func(w *world) {
		original := w.running()
		image := original.image("original") // the same directory, as after the rollback of a volume
		w.must(original.put())
		time.Sleep(shortPause + time.Millisecond)
		original.end()
		image.checkFenced("copy of the past")
		time.Sleep(LongestWatch)
		if err := image.acquire(); !errors.Is(err, ErrFenced) || image.State().Rival != "" {
			w.Errorf("%v, rival %q", err, image.State().Rival)
		}
		w.memory.Lose(Name(1))
		image.checkFenced("copy of the past")
		w.claim = NewClaim(image.opened, "c", 7) // the archive is lost, and is begun anew
		w.must(w.claim.Write(w.Context(), image.opened))
		image.checkFenced("copy of the past")
		w.must(original.start())
	})
}

func TestARestartWaitsOnlyIfAnotherProcessMayLive(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		for _, restart := range []struct {
			end   func()
			waits bool
		}{
			{n.stop, false},
			{func() { n.end() }, false},
			{func() { n.end(); n.boot += "+" }, true},
			{func() { n.stop(); n.boot += "+" }, false},
			{func() { n.stop(); n.name = "moved" }, true},
			{func() { n.stop(); w.memory.Lose(Name(1)) }, true},
		} {
			n.Publish(true, func(p *Progress) { p.Last++ })
			time.Sleep(2 * shortPause)
			want := n.Progress().Last
			restart.end()
			began := time.Now()
			w.must(errors.Join(n.start(), n.put()))
			if took := time.Since(began); (took >= WatchTime) != restart.waits || n.Progress().Last != want {
				w.Errorf("restart %d took %v, and has the progress %+v", want, took, n.Progress())
			}
		}
		if names, _ := w.memory.List(w.Context(), LeasesFolder); len(names) != 3 {
			w.Errorf("%q, want a head, a renewal and a token", names)
		}
	})
}

func TestOfEqualImagesOneGoesOn(t *testing.T) {
	inBothStores(t, func(w *world) {
		original := w.running()
		original.stop()
		var holders atomic.Int32
		var starting sync.WaitGroup
		for _, name := range []string{"a", "b", "c"} {
			image := original.image(name)
			starting.Go(func() {
				if err := image.start(); err == nil {
					holders.Add(1)
				} else if !errors.Is(err, ErrFenced) {
					w.Error(err)
				}
			})
		}
		if starting.Wait(); holders.Load() != 1 {
			w.Errorf("%d holders", holders.Load())
		}
	})
}

func TestTheOriginalComesBeforeAnEqualImage(t *testing.T) {
	inBothStores(t, func(w *world) {
		original := w.running()
		original.stop()
		image := original.image("image")
		var starting sync.WaitGroup
		starting.Go(func() { image.checkFenced("copy of the past") })
		time.Sleep(WatchTime / 2)
		w.must(original.start())
		starting.Wait()
	})
}

func TestAHolderThatWasPausedWritesNothingAfterATakeover(t *testing.T) {
	inBothStores(t, func(w *world) {
		original := w.running()
		original.end() // it no longer renews
		w.must(original.image("successor").start())
		if err := original.put(); !errors.Is(err, ErrNotHeld) || original.State().Held {
			w.Errorf("put: %v", err)
		}
	})
}

func TestTheLeaseOutlastsFaults(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		old, err := store.ReadAll(w.Context(), w.memory, Name(1), maxBytes)
		w.must(err)
		failure := errors.New("the store fails")
		for name, fault := range map[string]func(){
			"the store is away": func() {
				w.memory.Intercept(func(storetest.Op, string) storetest.Fault { return storetest.Fault{Before: failure} })
			},
			"answers are lost": func() {
				w.memory.Intercept(func(op storetest.Op, _ string) storetest.Fault {
					return storetest.Fault{After: map[storetest.Op]error{storetest.Put: failure}[op]}
				})
			},
			"the lease is lost":    func() { w.memory.Lose(Name(1)) },
			"the lease is damaged": func() { w.memory.Damage(Name(1), 0) },
			"the renewal is lost":  func() { w.memory.Lose(n.renewals.Name()) },
			"the lease is old":     func() { w.memory.Set(Name(1), old) },
			"the disk is full":     func() { w.must(n.fs.MkdirAll(recordPath + ".tmp")) },
		} {
			synctest.Wait()
			fault()
			time.Sleep(time.Minute)
			w.memory.Intercept(nil)
			err := n.put()
			time.Sleep(2 * shortPause)
			if l, _ := Read(w.Context(), n.opened, 1); err != nil || l == nil || time.Since(l.Renewed) > renewInterval {
				w.Errorf("%s: %v, lease %+v", name, err, l)
			}
			w.must(n.fs.RemoveAll(recordPath + ".tmp"))
			n.end()
			w.must(n.start())
		}
	})
}

func TestManyFailedStartsFenceNobody(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		n.stop()
		w.memory.Intercept(func(op storetest.Op, _ string) storetest.Fault {
			return storetest.Fault{Before: map[storetest.Op]error{storetest.Put: store.ErrSettings}[op]}
		})
		for range maxVersions + 1 {
			if err := n.start(); !errors.Is(err, store.ErrSettings) {
				w.Fatal(err)
			}
		}
		w.memory.Intercept(nil)
		w.must(n.start())
	})
}

func TestALostClaimIsInTheLeases(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		w.memory.Lose(ClaimName)
		time.Sleep(idleRenewInterval + heartbeatInterval)
		if c, lost, err := ReadOrRecoverClaim(w.Context(), n.opened); c != w.claim || !lost ||
			err != nil || n.State().Held {
			w.Errorf("%+v, %v, %v; state %+v", c, lost, err, n.State())
		}
	})
}

func TestPeersDecideForAnImageThatIsTooYoung(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		peers := map[int32]State{2: {Checked: true, CopyIn: w.claim.ID()}, 3: {Checked: true, Held: true}}
		n.cluster.Peers = func(context.Context) map[int32]State { return peers }
		n.stop()
		w.must(n.start()) // node 2 alone was rolled back
		n.stop()
		delete(peers, 3)
		n.checkFenced("node 2 of its cluster")
		delete(peers, 2)
		if err := n.acquire(); !errors.Is(err, ErrFenced) {
			w.Errorf("while the copy is stopped: %v", err)
		}
		peers[2] = State{Checked: true} // it has a new disk
		if w.must(n.acquire()); n.State().Copy != "" {
			w.Errorf("state %+v", n.State())
		}
	})
}

func TestANewDiskInheritsTheLeaseFromALivingCluster(t *testing.T) {
	inBothStores(t, func(w *world) {
		lost := w.running()
		lost.Publish(true, func(p *Progress) { p.Last = 7 })
		lost.stop()
		n := w.newNode("new disk")
		n.joining = true
		if err := n.start(); err == nil || errors.Is(err, ErrFenced) {
			w.Errorf("without a peer: %v", err)
		}
		n.joining = false
		n.cluster.Peers = func(context.Context) map[int32]State { return map[int32]State{2: {Held: true}} }
		if w.must(n.start()); n.Progress().Last != 7 {
			w.Errorf("progress %+v", n.Progress())
		}
	})
}

func TestAPromotionChangesSides(t *testing.T) {
	inBothStores(t, func(w *world) {
		original := w.running()
		image := original.image("image")
		if image.checkFenced("copy of the past"); !image.MayPromote("x") || original.MayPromote("x") {
			w.Error("only a copy may promote")
		}
		first := w.claim
		for _, id := range []string{"x", "too late"} {
			var err error
			w.claim, err = first.Promote(w.Context(), image.opened, Promotion{Timeline: 2, ID: id})
			if w.claim.Promotion.ID != "x" {
				w.Errorf("%+v, %v", w.claim, err)
			}
		}
		early := image.image("image of the image")
		image.cluster.Promotion, early.cluster.Promotion = "x", "x"
		w.must(image.acquire())
		time.Sleep(validity)
		if w.must(image.put()); original.put() == nil {
			w.Error("the original writes")
		}
		original.checkFenced("was promoted")
		early.checkFenced("copy of the past")
		late := image.image("a later image")
		late.cluster.Promotion = "x"
		if late.checkFenced("copy of the past"); late.MayPromote("x") {
			w.Error("an order is carried out twice")
		}
	})
}
