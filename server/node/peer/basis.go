package peer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"balsa/log"
	"balsa/raft"
)

// ErrNotKnown means that a call or its answer is stale, so the caller has learned nothing. The call
// has had no effect, or one that does no harm when it is repeated.
var ErrNotKnown = errors.New("not known")

// State gives Peers the present state of its broker. All fields are required.
type State struct {
	Process    func(raft.NodeID) uint64 // raft.Host.Incarnation
	Leadership func() raft.Leadership   // of the metadata group
	Version    func() uint64            // of the metadata
	Started    func() bool              // the broker has replayed the metadata from before its start
	// AwaitVersion returns when the broker has a version of the metadata, or ctx ends.
	AwaitVersion func(ctx context.Context, version uint64)
}

// basis is the state on which a broker bases a call or an answer. A zero field is unknown, and
// passes each comparison.
type basis struct {
	process uint64
	// term is that of the metadata group's leader. A broker that hears no leader names none: as a
	// candidate it may be in a term that the group never reaches.
	term     log.Epoch
	metadata uint64
}

func (s *State) basis(node raft.NodeID) basis {
	b := basis{process: s.Process(node), metadata: s.Version()}
	if l := s.Leadership(); l.Leader != raft.NoNode {
		b.term = l.Epoch
	}
	return b
}

// requirement is a set of conditions without which a service's call or answer is stale. No service
// takes a call from a process that has ended.
type requirement uint8

const (
	// fenced requires nothing more. It is for services that Raft or a producer's epoch fences, and
	// for those whose answers stay true.
	fenced requirement = 1 << iota
	// liveProcess requires that the process that answered has no successor. It is only for calls
	// that may be repeated, because the answer is dropped.
	liveProcess
	// callersMetadata requires that the broker has the caller's version of the metadata. With an
	// older one it would deny topics, groups or rights that exist.
	callersMetadata
	// metadataLeader requires that the broker leads the metadata group while it answers, and that
	// the caller knows no later term. It, too, is only for calls that may be repeated.
	metadataLeader
)

func requires(service uint8, r requirement) bool { return services[service].requires&r != 0 }

// metadataWait is how long a call waits for the metadata that it requires. A follower applies a
// change a moment after its leader. The time limits of these services are longer, so that the
// caller gets the reason.
const metadataWait = 1800 * time.Millisecond

// staleError is ErrNotKnown with a reason, which a refusal carries to the caller.
type staleError string

func (e staleError) Error() string { return ErrNotKnown.Error() + ": " + string(e) }
func (staleError) Unwrap() error   { return ErrNotKnown }

func stalef(format string, args ...any) error { return staleError(fmt.Sprintf(format, args...)) }

// Versioned is a request that decides which version of the metadata its call requires.
type Versioned interface {
	// RequiredMetadata gets the caller's version. A starting broker needs that in any case, because its
	// own may be of any age.
	RequiredMetadata(callers uint64) uint64
}

// admit returns a staleError if this broker must not answer a call.
func (p *Peers) admit(ctx context.Context, service uint8, from raft.NodeID, call basis, request any) error {
	if p.state == nil {
		return nil
	}
	if requires(service, callersMetadata) {
		version := call.metadata
		if v, ok := request.(Versioned); ok {
			version = v.RequiredMetadata(version)
		}
		if !p.state.Started() {
			version = max(version, call.metadata)
		}
		if err := p.awaitMetadata(ctx, version); err != nil {
			return err
		}
	}
	if call.process != 0 && call.process == p.link(from).ended {
		return stalef("node %d has restarted since it called", from)
	}
	return p.checkLeader(service, call)
}

func (p *Peers) awaitMetadata(ctx context.Context, version uint64) error {
	if p.state.Version() >= version {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, metadataWait)
	defer cancel()
	p.state.AwaitVersion(ctx, version)
	if own := p.state.Version(); own < version {
		return stalef("node %d has version %d of the metadata, and its caller has %d", p.Node(), own, version)
	}
	return nil
}

// checkLeader returns a staleError if a service requires the leader of the metadata group, and this
// broker is not that leader.
func (p *Peers) checkLeader(service uint8, call basis) error {
	if p.state == nil || !requires(service, metadataLeader) {
		return nil
	}
	if l := p.state.Leadership(); l.Leader != p.Node() || l.Epoch < call.term {
		return stalef("node %d does not lead the metadata group", p.Node())
	}
	return nil
}

// accept returns a staleError if an answer has become stale on its way.
func (p *Peers) accept(service uint8, from raft.NodeID, answer basis) error {
	if requires(service, liveProcess) && answer.process != 0 && answer.process != p.link(from).process {
		return stalef("node %d has restarted since it answered", from)
	}
	if requires(service, metadataLeader) && answer.term != 0 {
		if term := p.state.basis(p.Node()).term; answer.term < term {
			return stalef("node %d answered in term %d of the metadata group, not in %d", from, answer.term, term)
		}
	}
	return nil
}
