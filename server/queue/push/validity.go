package push

import (
	"time"

	"balsa/raft"
)

// A process knows by itself until when its lease at a broker lasts: the broker counts from the arrival of a
// renewal, and the process from the time before it sent that renewal. So neither a pause nor a slow answer
// makes the process trust a lease that has ended.

// trustTime is how long a process trusts a renewal. The rest of LeaseTime allows for clocks of unequal speed.
const trustTime = LeaseTime * 9 / 10

// between returns the time from one moment to a later one. The monotonic clock may stand still while a
// machine is suspended, and the wall clock may be set back, so the longer time counts.
func between(from, to time.Time) time.Duration {
	return max(to.Sub(from), to.Round(0).Sub(from.Round(0)))
}

// doubtTime is the gap between renewals from which a process reckons that it was taken for dead.
const doubtTime = LeaseTime / 2

// validity is the record of a lease's renewals.
type validity struct {
	answered bool
	sent     time.Time // when the last answered renewal left; before the first, since when the lease is needed
	unbroken time.Time // from then until trustTime after sent, the lease cannot have run out
	doubted  time.Time // when an answer last came after doubtTime, or named another lease
}

// note notes the answer to a renewal. same says that it names the same lease as the last one.
func (v *validity) note(sent, now time.Time, same bool) {
	gap := between(v.sent, now)
	if !same || gap >= trustTime {
		v.unbroken = now
	}
	if v.answered && !same || gap >= doubtTime {
		v.doubted = now
	}
	v.sent, v.answered = sent, true
}

// covers says whether the lease has lasted from a moment at which it was renewed until now.
func (v *validity) covers(renewed, now time.Time) bool {
	return between(renewed, now) < trustTime ||
		v.answered && between(v.sent, now) < trustTime && between(renewed, v.unbroken) < trustTime
}

// Lasted says whether this process's lease at a broker has certainly lasted since a moment at which it was valid.
func (s *Service) Lasted(at raft.NodeID, since time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.linkTo(at).covers(since, time.Now())
}

// InDoubt says whether a broker may have ended this process's lease within the last LeaseTime.
func (s *Service) InDoubt(at raft.NodeID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	link := s.leaders[at]
	return link != nil && (link.failed || time.Since(link.sent) >= doubtTime || time.Since(link.doubted) < LeaseTime)
}

// needLease starts the renewals, unless they run. The caller holds s.mu.
func (s *Service) needLease() {
	if len(s.sessions)+s.keepers > 0 {
		return
	}
	for node := range s.Image().Brokers {
		link := s.linkTo(node)
		link.validity, link.failed = validity{sent: time.Now()}, false
	}
	notify(s.needed)
}

// Keep renews the lease even without sessions, until release is called.
func (s *Service) Keep() (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.needLease()
	s.keepers++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.keepers--
	}
}
