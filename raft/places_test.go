package raft

import (
	"context"
	"testing"
	"testing/synctest"
)

// fullPlaces returns places that are all taken.
func fullPlaces(t *testing.T) *places {
	t.Helper()
	p := &places{}
	for range electionPlaces {
		if !p.enter(t.Context(), &campaign{}) {
			t.Fatal("a free place was refused")
		}
	}
	return p
}

func TestPlacesAdmitByUrgencyAndArrival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := fullPlaces(t)
		campaigns := map[rune]*campaign{'a': {awaitsOpening: true}, 'b': {}, 'c': {}, 'd': {}, 'e': {awaitsOpening: true}}
		campaigns['d'].wanted.set()
		admitted := make(chan rune, len(campaigns))
		for _, name := range "abcde" {
			go func() {
				if p.enter(t.Context(), campaigns[name]) {
					admitted <- name
				}
			}()
			synctest.Wait()
		}
		campaigns['e'].wanted.set()
		p.hurry(campaigns['e'])
		if !p.hasMoreUrgent(&campaign{}) || p.hasMoreUrgent(campaigns['d']) {
			t.Error("only wanted campaigns are more urgent than a failover")
		}
		for _, want := range "debca" {
			if synctest.Wait(); len(admitted) > 0 {
				t.Fatalf("%c was admitted beyond the limit", <-admitted)
			}
			p.leave()
			if got := <-admitted; got != want {
				t.Errorf("admitted %c, want %c", got, want)
			}
		}
	})
}

// A campaign may end while it waits, or at the moment of its admission.
func TestPlacesOfEndedCampaignsAreFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := fullPlaces(t)
		for i := range electionPlaces {
			ctx, cancel := context.WithCancel(t.Context())
			go func() {
				if p.enter(ctx, &campaign{}) {
					p.leave()
				}
			}()
			synctest.Wait()
			if cancel(); i%2 == 0 {
				synctest.Wait()
			}
			p.leave()
			synctest.Wait()
			if p.taken != electionPlaces-1 || len(p.waiting) != 0 {
				t.Fatalf("%d places are taken, and %d campaigns wait", p.taken, len(p.waiting))
			}
			p.enter(t.Context(), &campaign{})
		}
	})
}
