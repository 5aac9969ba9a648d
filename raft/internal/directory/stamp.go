package directory

import (
	"cmp"

	"balsa/internal/wire"
)

// stamp says how far a data directory has advanced. A node stores a higher stamp after its replicas have
// written, and then sends it to its peers. So a directory whose own stamp does not cover the one that a
// peer remembers has forgotten some writes (docs/internals/adr/0037-directories.md).
type stamp struct {
	id ID // 0: there is no stamp
	// run is a random number that changes with a start of the node, and base is the count before that
	// start. They tell a directory from its image after both have counted on.
	run, base uint64
	count     uint64
	past      pastRuns
}

// pastRuns are the runs before a stamp's own, the latest first. Without them a copy could hide behind its
// base, once it has counted further than the original and has restarted. Unknown runs are zero.
type pastRuns [8]struct{ run, base uint64 }

// same reports whether two stamps are equal, apart from their past, which a stored stamp may lack.
func (s stamp) same(other stamp) bool {
	other.past = s.past
	return s == other
}

// covers reports whether a directory with stamp s has all that it had with an earlier stamp.
func (s stamp) covers(earlier stamp) bool {
	if s.id != earlier.id {
		return false
	}
	if earlier.count > s.base {
		return s.run == earlier.run && s.count >= earlier.count
	}
	if !earlier.confirmed() { // that run may be an image's, which was stopped before it did anything
		earlier = earlier.lastConfirmed()
	}
	for _, past := range s.past {
		if past.run != 0 && earlier.count > past.base {
			return past.run == earlier.run
		}
	}
	return true
}

// forks reports whether two stamps come from different copies of one directory, which have both gone on.
func (s stamp) forks(other stamp) bool {
	s, other = s.lastConfirmed(), other.lastConfirmed()
	return s.id == other.id && !s.covers(other) && !other.covers(s)
}

// confirmed reports whether a peer has accepted a stamp of this run.
func (s stamp) confirmed() bool { return s.count > s.base+1 }

// lastConfirmed returns the stamp without a run that no peer has accepted. Its count is 0 if it knows no
// earlier run.
func (s stamp) lastConfirmed() stamp {
	if s.confirmed() {
		return s
	}
	before := stamp{id: s.id}
	if last := s.past[0]; last.run != 0 {
		before.run, before.base, before.count = last.run, last.base, s.base
		copy(before.past[:], s.past[1:])
	}
	return before
}

// restarted returns the stamp with which a directory starts. A run that no peer has seen goes on.
// Otherwise an image could overtake its original by restarts alone.
func (s stamp) restarted(id ID, run uint64) stamp {
	switch {
	case s.id != id:
		return stamp{id: id, run: run, count: 1}
	case s.confirmed():
		next := stamp{id: id, run: run, base: s.count, count: s.count + 1}
		next.past[0].run, next.past[0].base = s.run, s.base
		copy(next.past[1:], s.past[:])
		return next
	}
	return s
}

func (s *stamp) fields(f *wire.Fields) {
	wire.Fixed64(f, &s.id)
	wire.Fixed64(f, &s.run)
	wire.Uint(f, &s.base)
	wire.Uint(f, &s.count)
}

// stamps are a node's own stamp, and the latest ones that it knows of the other nodes.
type stamps struct {
	own   stamp
	known map[Node]stamp
}

const (
	stampsVersion = 1
	leastStampLen = 1 + 4 + 8 + 8 + 1 + 1
	// maxStamps bounds stamps.known, and maxStampsLen their encoding.
	maxStamps    = 4096
	maxStampsLen = maxStamps * 256
	maxClusterID = 64
)

// Fields implements wire.Message.
func (s *stamps) Fields(f *wire.Fields) {
	f.Version(stampsVersion)
	s.own.fields(f)
	wire.Map(f, &s.known, leastStampLen, Node.compare, func(n *Node, one *stamp) {
		n.fields(f)
		one.fields(f)
	})
}

// of returns the stamp of any node. self is the node that has these stamps.
func (s *stamps) of(n, self Node) stamp {
	if n == self {
		return s.own
	}
	return s.known[n]
}

// pasts is the encoding of the past runs of stamps, by the number of each stamp's own run. A term store may
// have stamps without it.
type pasts struct{ *stamps }

// Fields implements wire.Message. Reading adds to stamps that have been read before.
func (p pasts) Fields(f *wire.Fields) {
	byRun := map[uint64]pastRuns{p.own.run: p.own.past}
	for _, one := range p.known {
		byRun[one.run] = one.past
	}
	wire.Map(f, &byRun, 8, cmp.Compare[uint64], func(run *uint64, past *pastRuns) {
		wire.Fixed64(f, run)
		for i := range past {
			wire.Uint(f, &past[i].run)
			wire.Uint(f, &past[i].base)
		}
	})
	if !f.Reading() {
		return
	}
	p.own.past = byRun[p.own.run]
	for n, one := range p.known {
		one.past = byRun[one.run]
		p.known[n] = one
	}
}

// isCurrent reports whether a node's stamp belongs to a directory that has not been replaced.
func (r *Roster) isCurrent(n Node, s stamp) bool {
	e, joined := r.Joined[n]
	return s.id != 0 && (!joined || e.ID == s.id)
}
