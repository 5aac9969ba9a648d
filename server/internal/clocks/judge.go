package clocks

import (
	"slices"
	"time"

	"balsa/raft"
)

// startTime is how long a starting node may lack its services, and so look like one of release 0.5.
const startTime = time.Second

// reading is the last answer of a voter.
type reading struct {
	wall time.Time // its clock; zero: its release does not tell the time
	at   time.Time // when it answered; only the monotonic part is used. Zero: never

	refusedSince time.Time // since when it has answered each call without the time; zero: it has not
}

// afterRefusal returns the reading after the voter has said that it lacks the service.
func (r reading) afterRefusal(at time.Time) reading {
	if r.refusedSince.IsZero() {
		r.refusedSince = at
	}
	if at.Sub(r.refusedSince) >= startTime {
		r.wall, r.at = time.Time{}, at
	}
	return r
}

// lag returns how far the voter's clock is behind now. at is the monotonic time of now.
func (r reading) lag(now, at time.Time) time.Duration {
	return now.Round(0).Sub(r.wall.Add(at.Sub(r.at)))
}

// isSettled reports whether the voter need not be asked again yet.
func (r reading) isSettled(now, at time.Time) bool {
	return at.Sub(r.at) < renewAfter && (r.wall.IsZero() || r.lag(now, at).Abs() <= tolerance)
}

// readings are the answers that a node has. They do not change once they are published.
type readings struct {
	self   raft.NodeID
	voters []raft.NodeID
	of     map[raft.NodeID]reading
}

// verdict is the zero value if too few voters have answered.
type verdict struct {
	agreed   bool
	ahead    time.Duration // of the median clock among those that disagree; 0 if agreed
	outvoted bool          // more clocks agree with that one than with this node's
}

// judge decides about a time of this node's clock. It needs answers from a majority of the voters, as
// the metadata does. Of the clocks that it knows, more must agree than disagree. So one wrong clock
// stops only its own node, and two nodes that differ both wait.
func (all *readings) judge(now, at time.Time) verdict {
	answered, agreeing := 0, 1
	var lags []time.Duration
	for _, node := range all.voters {
		r := all.of[node]
		if node != all.self && at.Sub(r.at) >= maxAge {
			continue
		}
		if answered++; node == all.self || r.wall.IsZero() {
			continue
		}
		if lag := r.lag(now, at); lag.Abs() <= tolerance {
			agreeing++
		} else {
			lags = append(lags, lag)
		}
	}
	switch {
	case 2*answered <= len(all.voters):
		return verdict{}
	case agreeing > len(lags):
		return verdict{agreed: true}
	}
	slices.Sort(lags)
	median := lags[len(lags)/2]
	alike := slices.DeleteFunc(lags, func(lag time.Duration) bool { return (lag - median).Abs() > tolerance })
	return verdict{ahead: median, outvoted: len(alike) > agreeing}
}
