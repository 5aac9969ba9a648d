package raft

import (
	"errors"
	"fmt"
	"time"
)

// errTerm means that a message has a term that no election can have led to.
var errTerm = errors.New("implausible term")

const (
	// termsPerSecond is more than elections take place in the long run. At this rate the terms reach
	// the highest leader epoch of Kafka's protocol, which has 31 bits, in the year 2058.
	termsPerSecond = 2
	firstTerm      = 1_704_067_200 // 2024-01-01 in seconds: before the first cluster
	// leastClock is 2026-06-01. Clocks of machines that show an earlier time are wrong.
	leastClock = 1_780_272_000
)

// highestTerm returns the highest plausible term.
//
// Raft adopts every higher term that it hears of. One forged message with the highest number would
// thus end all elections for good, because there is no next term. Below this bound there always is
// one, since the bound rises faster than terms do.
func highestTerm(now time.Time) uint64 {
	return termsPerSecond * uint64(max(now.Unix(), leastClock)-firstTerm)
}

// checkTerm returns an error if a term is implausible.
func checkTerm(term uint64) error {
	if highest := highestTerm(time.Now()); term > highest {
		return fmt.Errorf(
			"%w %d: at most %d can have been reached by now; check the clocks, and who can connect to the peer port",
			errTerm, term, highest,
		)
	}
	return nil
}

// PlausibleEpoch reports whether a leader epoch, which is a term, can have been reached by now.
func PlausibleEpoch(epoch int32) bool { return epoch >= 0 && checkTerm(uint64(epoch)) == nil }
