package raft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"balsa/internal/wire"
)

// Two nodes exchange their rosters after the hello of each connection. They do so again before the
// first request that follows a change. So a node never gets an entry of a log before it has stored
// the roster that the entry's author had. The stamps travel with each roster, and no request waits for them.

// rosterFrame is the body of frameRoster, in both directions.
type rosterFrame struct {
	*roster
	stamps stamps
	// refused says that another peer refuses the sender, see Host.Refusal.
	refused bool
}

const maxRosterFrame = maxRosterLen + maxStampsLen

// Fields implements wire.Message.
func (r *rosterFrame) Fields(f *wire.Fields) {
	if f.Reading() {
		r.roster = &roster{}
	}
	r.roster.Fields(f)
	r.stamps.Fields(f)
	if !f.Reading() || f.More() { // release 0.5 neither sends nor reads the rest
		pasts{&r.stamps}.Fields(f)
		f.Bool(&r.refused)
	}
}

func decodeRoster(body []byte) (rosterFrame, error) {
	var r rosterFrame
	if len(body) > maxRosterFrame {
		return r, fmt.Errorf("%w: roster of %d bytes", errFrame, len(body))
	}
	err := decodeBody(body, &r)
	return r, err
}

// greeting is the result of the first frames of a connection.
type greeting struct {
	hello                 // of the peer
	directory directoryID // of the peer
	entry     rosterEntry // of the peer's node in this node's roster, at that time
}

// nodeOf returns the sender of a hello. A node that does not know its cluster yet assumes the sender's.
func (h *Host) nodeOf(peer *hello) clusterNode {
	return clusterNode{cmp.Or(h.cluster(), peer.cluster), peer.from}
}

// acceptDirectory returns an error if this node or the peer has a replaced directory.
func (h *Host) acceptDirectory(peer hello, theirs *roster) (greeting, error) {
	own, n := h.roster.current.Load(), h.nodeOf(&peer)
	return greeting{hello: peer, directory: theirs.id, entry: own.joined[n]}, cmp.Or(h.Refusal(), own.check(n, theirs))
}

// checkDirectories returns an error if either end's directory has been refused since a greeting.
func (h *Host) checkDirectories(g *greeting) error {
	if g.incarnation == anonymous {
		return nil // an operator's command, or a node that asks to join
	}
	if e := h.roster.current.Load().joined[h.nodeOf(&g.hello)]; e != g.entry && e.id != g.directory {
		return fmt.Errorf("node %d: %w", g.from, ErrReplaced)
	}
	return h.Refusal()
}

// receiveRoster merges the roster in a frame into this node's, and returns it. called says that the peer
// has opened the connection.
func (h *Host) receiveRoster(peer *hello, body []byte, called bool) (*roster, error) {
	theirs, err := decodeRoster(body)
	if err != nil {
		return nil, err
	}
	return theirs.roster, h.mergeFrame(peer, theirs, called)
}

// mergeFrame learns the roster and the stamps of a peer. It learns nothing, and returns the reason, if the
// directory of either node is refused. So a node never stores facts from a history that is not its own.
func (h *Host) mergeFrame(peer *hello, theirs rosterFrame, called bool) error {
	n := h.nodeOf(peer)
	said, err := h.examine(n, theirs)
	if err == nil {
		if said.process = peer.incarnation; called {
			said.heard = time.Now()
		}
		h.hear(n.node, said, theirs.stamps.own.id != 0)
		if theirs.refused {
			err = fmt.Errorf("node %d: %w", n.node, errRefusedByOthers)
		}
	}
	if p := h.peer(n.node); p != nil && err != nil {
		p.refused.set()
	}
	if err = cmp.Or(h.Refusal(), err); err != nil {
		return err
	}
	if err := h.mergeRoster(theirs.joined); err != nil {
		return err
	}
	h.mergeStamps(n, theirs.stamps)
	return nil
}

func (h *Host) encodedRoster() []byte {
	return wire.Append(nil, &rosterFrame{h.roster.current.Load(), h.stampsToSend(), h.Refusal() != nil})
}

// greetRoster is the caller's side of the first exchange on a connection.
func (h *Host) greetRoster(c *conn, answer hello) (greeting, error) {
	body, err := c.roundTrip(frameRoster, h.encodedRoster())
	if err != nil {
		return greeting{}, err
	}
	theirs, err := h.receiveRoster(&answer, body, false)
	if err != nil {
		return greeting{}, err
	}
	return h.acceptDirectory(answer, theirs)
}

// lacksRoster reports whether this node's roster has changed since the session's last exchange.
func (s *session) lacksRoster() bool { return s.shared.Load() != s.host.roster.current.Load() }

// shareRoster returns when the peer has stored this node's roster. Concurrent calls share an exchange.
func (s *session) shareRoster(ctx context.Context) error {
	if !s.lacksRoster() {
		return nil
	}
	select {
	case s.sharing <- struct{}{}:
		defer func() { <-s.sharing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !s.lacksRoster() {
		return nil
	}
	_, err := s.exchangeRosters(ctx)
	return err
}

// isStale reports whether the session needs an exchange, and has none under way.
func (s *session) isStale() bool {
	return (s.lacksRoster() || s.stamped.Load() != s.host.ownStamp().count) && len(s.sharing) == 0
}

// refresh makes an exchange, unless one is under way. After a failure the session stays stale.
func (s *session) refresh(ctx context.Context) {
	select {
	case s.sharing <- struct{}{}:
		_, _ = s.exchangeRosters(ctx)
		<-s.sharing
	default:
	}
}

// exchangeRosters returns the peer's roster. It ends the session if the directory of either node is refused.
func (s *session) exchangeRosters(ctx context.Context) (theirs *roster, err error) {
	h, control := s.host, s.conns[classControl]
	own, stamped := h.roster.current.Load(), h.ownStamp().count
	if err := h.checkDirectories(&s.greeting); err != nil {
		control.close()
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	body, err := control.request(ctx, frameRoster, h.encodedRoster(), nil)
	if err != nil {
		return nil, err
	}
	defer h.pool.Put(body)
	if theirs, err = h.receiveRoster(&s.hello, body, false); isRefusal(err) {
		control.close()
	}
	if err != nil {
		return nil, err
	}
	s.shared.Store(own)
	s.stamped.Store(stamped)
	return theirs, nil
}

// greetRoster is the listener's side of the first exchange on a connection. A refused caller gets
// the roster too, because that tells it the reason.
func (in *inbound) greetRoster() error {
	h := in.host
	f, err := readFrame(in.nc, &h.pool, maxRosterFrame)
	if err != nil {
		return fmt.Errorf("read roster: %w", err)
	}
	if f.typ != frameRoster {
		return fmt.Errorf("%w: want a roster, got type %#x", errFrame, f.typ)
	}
	theirs, err := decodeRoster(f.body)
	if err != nil {
		return err
	}
	// A copy of the cluster has its own history, so its roster must not be merged.
	if err = h.checkSingle(in.caller.hello); err == nil {
		err = h.mergeFrame(&in.caller.hello, theirs, true)
	}
	var refusal error
	in.caller, refusal = h.acceptDirectory(in.caller.hello, theirs.roster)
	if err = cmp.Or(refusal, err); isRefusal(err) && !errors.Is(err, errForked) && h.Refusal() == nil {
		in.respond(f, h.encodedRoster(), nil) // the caller will come to the same result
	} else {
		in.respond(f, h.encodedRoster(), err)
	}
	return err
}

// roster answers a later exchange. After a refusal the next greeting tells the peer the reason.
func (in *inbound) roster(f frame) {
	_, err := in.host.receiveRoster(&in.caller.hello, f.body, true)
	if in.respond(f, in.host.encodedRoster(), err); isRefusal(err) {
		_ = in.nc.Close() // serve then returns
	}
}
