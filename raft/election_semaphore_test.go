package raft

import (
	"context"
	"testing"
	"testing/synctest"
)

// fullSemaphore returns a semaphore whose slots are all taken.
func fullSemaphore(t *testing.T) *electionSemaphore {
	t.Helper()
	s := &electionSemaphore{}
	for range electionSlots {
		if !s.acquire(t.Context(), &campaign{}) {
			t.Fatal("a free slot was refused")
		}
	}
	return s
}

func TestSemaphoreAdmitsByUrgencyAndArrival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fullSemaphore(t)
		campaigns := map[rune]*campaign{'a': {awaitsOpening: true}, 'b': {}, 'c': {}, 'd': {}, 'e': {awaitsOpening: true}}
		campaigns['d'].wanted.set()
		admitted := make(chan rune, len(campaigns))
		for _, name := range "abcde" {
			go func() {
				if s.acquire(t.Context(), campaigns[name]) {
					admitted <- name
				}
			}()
			synctest.Wait()
		}
		campaigns['e'].wanted.set()
		s.hurry(campaigns['e'])
		if !s.hasMoreUrgent(&campaign{}) || s.hasMoreUrgent(campaigns['d']) {
			t.Error("only wanted campaigns are more urgent than a failover")
		}
		for _, want := range "debca" {
			if synctest.Wait(); len(admitted) > 0 {
				t.Fatalf("%c was admitted beyond the limit", <-admitted)
			}
			s.release()
			if got := <-admitted; got != want {
				t.Errorf("admitted %c, want %c", got, want)
			}
		}
	})
}

// A campaign may end while it waits, or at the moment of its admission.
func TestSlotsOfEndedCampaignsAreFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := fullSemaphore(t)
		for i := range electionSlots {
			ctx, cancel := context.WithCancel(t.Context())
			go func() {
				if s.acquire(ctx, &campaign{}) {
					s.release()
				}
			}()
			synctest.Wait()
			if cancel(); i%2 == 0 {
				synctest.Wait()
			}
			s.release()
			synctest.Wait()
			if s.taken != electionSlots-1 || len(s.waiting) != 0 {
				t.Fatalf("%d slots are taken, and %d campaigns wait", s.taken, len(s.waiting))
			}
			s.acquire(t.Context(), &campaign{})
		}
	})
}
