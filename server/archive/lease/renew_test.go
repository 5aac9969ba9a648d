package lease

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// work changes the store as a busy backup does.
func (n *node) work(d time.Duration) {
	n.w.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(3 * time.Second) {
		n.w.must(n.put())
	}
}

// limitVersions refuses a write to an object of the lease that has a number of versions.
func (w *world) limitVersions(limit int) (most func() int) {
	var mu sync.Mutex
	versions, highest := map[string]int{}, 0
	w.memory.Intercept(func(op storetest.Op, name string) (fault storetest.Fault) {
		mu.Lock()
		defer mu.Unlock()
		if op == storetest.Put && strings.HasPrefix(name, LeasesFolder) {
			if versions[name]++; versions[name] > limit {
				fault.Before = errors.New("too many versions")
			}
			highest = max(highest, versions[name])
		}
		return fault
	})
	return func() int {
		mu.Lock()
		defer mu.Unlock()
		return highest
	}
}

func TestNoObjectGetsManyVersions(t *testing.T) {
	for _, limit := range []int{3, 1000} {
		inBothStores(t, func(w *world) {
			most := w.limitVersions(limit)
			n := w.running()
			image := n.image("image")
			n.work(2 * time.Hour)
			time.Sleep(12 * time.Hour)
			if names, _ := w.memory.List(w.Context(), LeasesFolder); len(names) != 4 || most() >= 1000 {
				w.Errorf("the store has %q, and one name had %d writes", names, most())
			}
			n.end()
			image.checkFenced("copy of the past")
		})
	}
}

func TestAnIdleNodeMakesFewRequests(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		before := n.opened.Counts()
		for range 24 * 60 {
			time.Sleep(time.Minute)
			l, err := Read(w.Context(), w.newNode("reader").opened, 1)
			if err != nil || time.Since(l.Renewed) > heartbeatInterval || !n.State().Idle {
				w.Fatalf("the lease is %+v, %v; state %+v", l, err, n.State())
			}
		}
		c := n.opened.Counts()
		if sum := c.Puts + c.Gets + c.Lists - before.Puts - before.Gets - before.Lists; sum > 3000 {
			w.Errorf("%d requests in a day: %+v", sum, c)
		}
	})
}

func TestAHeartbeatCarriesTheConfirmedPoint(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		n.Publish(false, func(p *Progress) { p.Confirm(7, time.Now()) })
		time.Sleep(heartbeatInterval)
		n.end()
		if w.must(n.start()); len(n.Progress().Confirmed) != 1 {
			w.Errorf("after a crash the progress is %+v", n.Progress())
		}
	})
}

func TestAStartEndsTheStop(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		n.Publish(true, func(p *Progress) { p.Stop(7) })
		time.Sleep(heartbeatInterval)
		n.end()
		w.must(n.start())
		if p := n.Progress(); !p.WasStopped(7) || p.WasStopped(time.Now().UnixMilli()) {
			w.Errorf("after the start the progress is %+v", p)
		}
	})
}

func TestTheWatchIsShortAfterABusyHolder(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		n.work(time.Minute)
		n.end()
		n.boot += "+"
		began := time.Now()
		if w.must(n.start()); time.Since(began) > WatchTime+landingTime {
			w.Errorf("the start took %v", time.Since(began))
		}
	})
}

// snapshot copies a running node together with its memory. The copy goes on with keep.
func (n *node) snapshot() *node {
	n.end()
	defer n.keep()
	clone := n.image(n.name)
	h, err := New(Config{Store: clone.opened, FS: clone.fs, Record: recordPath, Node: 1, Logger: n.Logger})
	n.w.must(err)
	h.process, h.claim, h.last, h.taken, h.hasHead, h.Used = n.process, n.claim, n.last, true, true, false
	h.renewals, h.heartbeats, h.state = n.renewals, n.heartbeats, n.state
	h.checked, h.written, h.pause = n.checked, n.written, n.pause
	clone.Holder = h
	return clone
}

func (n *node) checkGivesUp() {
	n.w.Helper()
	if err := n.put(); !errors.Is(err, ErrNotHeld) {
		n.w.Errorf("put: %v", err)
	}
	if err := n.acquire(); !errors.Is(err, ErrFenced) {
		n.w.Errorf("acquire: %v", err)
	}
}

func TestAProcessThatIsTakenBackIsFenced(t *testing.T) {
	for _, lost := range []time.Duration{time.Minute, time.Hour} { // the renewals get a new name in an hour
		inBothStores(t, func(w *world) {
			n := w.running()
			snapshot := n.snapshot()
			n.work(lost)
			n.end()
			snapshot.checked, snapshot.written = time.Now().Add(-time.Minute), time.Now() // its clock stood still
			snapshot.keep()
			time.Sleep(2 * heartbeatInterval)
			snapshot.checkGivesUp()
		})
	}
}

func TestACloneOfAProcessIsFencedBesideItsIdleOriginal(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		clone := n.snapshot()
		time.Sleep(2 * time.Minute)
		clone.checkGivesUp()
		w.must(n.put())
	})
}

func TestALossGivesNoImageTheLeaseOfAnIdleOriginal(t *testing.T) {
	for _, kind := range []string{"json", renewalKind, ""} {
		inBothStores(t, func(w *world) {
			n := w.running()
			for _, name := range w.memory.Names() {
				if strings.HasPrefix(name, LeasesFolder+"/"+nodePrefix(1)+kind) {
					w.memory.Lose(name)
				}
			}
			n.image("image").checkFenced("copy of the past")
			w.must(n.put())
		})
	}
}

func TestALostHeartbeatFencesNobody(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		n.end()
		beat := n.heartbeats.Name()
		time.AfterFunc(2*WatchTime, func() { w.memory.Lose(beat) })
		n.boot += "+"
		w.must(n.start())
	})
}

func TestAFullStoreGivesNoImageTheLeaseOfItsOriginal(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		w.fill()
		image := n.image("image")
		if w.must(image.start()); !image.State().Freezes.Keep(time.Now()) {
			w.Error("the image may delete")
		}
		w.memory.Intercept(nil)
		image.checkGivesUp()
		w.must(n.put())
	})
}

func (w *world) fill() {
	w.memory.Intercept(func(op storetest.Op, name string) (fault storetest.Fault) {
		if op == storetest.Put && name != "marker" {
			fault.Before = store.ErrFull
		}
		return fault
	})
}

func TestAFullStoreCanBeEmptied(t *testing.T) {
	for name, restart := range map[string]func(*node){
		"running":        func(*node) {},
		"after a stop":   func(n *node) { n.end(); _ = n.Release(n.w.Context()); n.w.must(n.start()) },
		"after a reboot": func(n *node) { n.end(); n.boot += "+"; n.w.must(n.start()) },
	} {
		t.Run(name, func(t *testing.T) {
			inBothStores(t, func(w *world) {
				n := w.running()
				w.fill()
				time.Sleep(2 * idleRenewInterval)
				if restart(n); !n.State().Full {
					w.Errorf("state %+v", n.State())
				}
				time.Sleep(time.Minute)
				w.must(n.Guarded().Delete(w.Context(), "x"))
				w.must(n.Guarded().Put(w.Context(), "marker", strings.NewReader(""), 0))
				if err := n.Guarded().Put(w.Context(), "marker", strings.NewReader("x"), 1); err == nil {
					w.Error("the node adds data without a renewal")
				}
				w.memory.Intercept(nil)
				if time.Sleep(renewInterval + shortPause); !n.State().Held {
					w.must(n.acquire())
				}
				if w.must(n.put()); n.State().Full {
					w.Errorf("state %+v", n.State())
				}
			})
		})
	}
}

func TestAFormerHolderDeletesNothingFromAFullStore(t *testing.T) {
	inBothStores(t, func(w *world) {
		original := w.running()
		original.end()
		w.must(original.image("successor").start())
		w.fill()
		if err := original.Guarded().Delete(w.Context(), "x"); !errors.Is(err, ErrNotHeld) {
			w.Errorf("delete: %v", err)
		}
	})
}

// The head alone has the version that a node tells its peers.
func TestTheHeadIsAWholeLease(t *testing.T) {
	inBothStores(t, func(w *world) {
		n := w.running()
		n.work(time.Minute)
		synctest.Wait()
		if head, err := readObject(w.Context(), n.opened, Name(1), 1); err != nil || head.Version != n.State().Version {
			w.Errorf("the head is %+v, %v; state %+v", head, err, n.State())
		}
		n.stop()
		head, err := readObject(w.Context(), n.opened, Name(1), 1)
		if names, _ := w.memory.List(w.Context(), LeasesFolder); err != nil || !head.Released || len(names) != 2 {
			w.Errorf("after a stop the head is %+v, %v, beside %q", head, err, names)
		}
	})
}
