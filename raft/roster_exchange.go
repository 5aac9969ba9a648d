package raft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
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
	// refused says that another peer refuses the sender, see keeper.refused.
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
	err := decodeMessage(body, &r)
	return r, err
}

// greeting is the result of the first frames of a connection.
type greeting struct {
	hello                 // of the peer
	directory directoryID // of the peer
	entry     rosterEntry // of the peer's node in this node's roster, at that time
}

// nodeOf returns the sender of a hello. A node that does not know its cluster yet assumes the sender's.
func (k *keeper) nodeOf(peer *hello) clusterNode {
	return clusterNode{cmp.Or(k.cluster(), peer.cluster), peer.from}
}

// acceptDirectory returns an error if this node or the peer has a replaced directory.
func (k *keeper) acceptDirectory(peer hello, theirs *roster) (greeting, error) {
	own, n := k.roster.current.Load(), k.nodeOf(&peer)
	return greeting{hello: peer, directory: theirs.id, entry: own.joined[n]}, cmp.Or(k.refused(), own.check(n, theirs))
}

// checkDirectories returns an error if either end's directory has been refused since a greeting.
func (k *keeper) checkDirectories(g *greeting) error {
	if e := k.roster.current.Load().joined[k.nodeOf(&g.hello)]; e != g.entry && e.id != g.directory {
		return fmt.Errorf("node %d: %w", g.from, errReplaced)
	}
	return k.refused()
}

// receiveRoster merges the roster in a frame into this node's, and returns it. called says that the peer
// has opened the connection.
func (k *keeper) receiveRoster(peer *hello, body []byte, called bool) (*roster, error) {
	theirs, err := decodeRoster(body)
	if err != nil {
		return nil, err
	}
	return theirs.roster, k.mergeFrame(peer, theirs, called)
}

// mergeFrame learns the roster and the stamps of a peer. It learns nothing, and returns the reason, if the
// directory of either node is refused. So a node never stores facts from a history that is not its own.
func (k *keeper) mergeFrame(peer *hello, theirs rosterFrame, called bool) error {
	n := k.nodeOf(peer)
	said, err := k.examine(n, theirs)
	if err == nil {
		if said.process = peer.incarnation; called {
			said.heard = time.Now()
		}
		k.hear(n.node, said, theirs.stamps.own.id != 0)
		if theirs.refused {
			err = fmt.Errorf("node %d: %w", n.node, errRefusedByOthers)
		}
	}
	if err != nil {
		k.peerRefused(n.node)
	}
	if err = cmp.Or(k.refused(), err); err != nil {
		return err
	}
	if err := k.mergeRoster(theirs.joined); err != nil {
		return err
	}
	k.mergeStamps(n, theirs.stamps)
	return nil
}

func (k *keeper) encodedRoster() []byte {
	return wire.Append(nil, &rosterFrame{k.roster.current.Load(), k.stampsToSend(), k.refused() != nil})
}

// exchange is the caller's side of the exchanges on one link. All methods but greetRoster are safe for
// concurrent use.
type exchange struct {
	keeper   *keeper
	control  *conn
	greeting greeting

	shared  atomic.Pointer[roster] // this node's roster at the last exchange
	stamped atomic.Uint64          // the count of its stamp at that time
	sharing chan struct{}          // holds a token during an exchange
}

// newExchange returns the exchange of a link that has no connection yet.
func (k *keeper) newExchange() *exchange {
	x := &exchange{keeper: k, sharing: make(chan struct{}, 1)}
	x.shared.Store(k.roster.current.Load()) // each greeting sends this one, or a later one
	return x
}

// greetRoster makes the first exchange on a connection. Later exchanges use the link's first connection.
func (x *exchange) greetRoster(c *conn, answer hello) error {
	k := x.keeper
	body, err := c.roundTrip(frameRoster, k.encodedRoster())
	if err != nil {
		return err
	}
	theirs, err := k.receiveRoster(&answer, body, false)
	if err != nil {
		return err
	}
	x.control = cmp.Or(x.control, c)
	x.greeting, err = k.acceptDirectory(answer, theirs)
	return err
}

// peerNode returns the node at the other end.
func (x *exchange) peerNode() clusterNode { return x.keeper.nodeOf(&x.greeting.hello) }

// lacksRoster reports whether this node's roster has changed since the link's last exchange.
func (x *exchange) lacksRoster() bool { return x.shared.Load() != x.keeper.roster.current.Load() }

// shareRoster returns when the peer has stored this node's roster. Concurrent calls share an exchange.
func (x *exchange) shareRoster(ctx context.Context) error {
	if !x.lacksRoster() {
		return nil
	}
	select {
	case x.sharing <- struct{}{}:
		defer func() { <-x.sharing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !x.lacksRoster() {
		return nil
	}
	_, err := x.exchangeRosters(ctx)
	return err
}

// isStale reports whether the link needs an exchange, and has none under way.
func (x *exchange) isStale() bool {
	return (x.lacksRoster() || x.stamped.Load() != x.keeper.ownStamp().count) && len(x.sharing) == 0
}

// refresh makes an exchange, unless one is under way. After a failure the link stays stale.
func (x *exchange) refresh(ctx context.Context) {
	select {
	case x.sharing <- struct{}{}:
		_, _ = x.exchangeRosters(ctx)
		<-x.sharing
	default:
	}
}

// exchangeRosters returns the peer's roster. It ends the link if the directory of either node is refused.
func (x *exchange) exchangeRosters(ctx context.Context) (theirs *roster, err error) {
	k, control := x.keeper, x.control
	own, stamped := k.roster.current.Load(), k.ownStamp().count
	if err := k.checkDirectories(&x.greeting); err != nil {
		control.close()
		return nil, fmt.Errorf("%w: %w", errUnreachable, err)
	}
	body, err := control.request(ctx, frameRoster, k.encodedRoster(), nil)
	if err != nil {
		return nil, err
	}
	defer control.free(body)
	if theirs, err = k.receiveRoster(&x.greeting.hello, body, false); isRefusal(err) {
		control.close()
	}
	if err != nil {
		return nil, err
	}
	x.shared.Store(own)
	x.stamped.Store(stamped)
	return theirs, nil
}

// greetCaller is the listener's side of the first exchange on a connection. A refused caller gets
// the roster too, because that tells it the reason. checkSingle returns an error if the caller is a copy.
func (k *keeper) greetCaller(in *accepted, checkSingle func(hello) error) (greeting, error) {
	f, err := in.readGreeting(frameRoster, maxRosterFrame)
	if err != nil {
		return greeting{}, fmt.Errorf("read roster: %w", err)
	}
	theirs, err := decodeRoster(f.body)
	if err != nil {
		return greeting{}, err
	}
	// A copy of the cluster has its own history, so its roster must not be merged.
	if err = checkSingle(in.caller); err == nil {
		err = k.mergeFrame(&in.caller, theirs, true)
	}
	greeted, refusal := k.acceptDirectory(in.caller, theirs.roster)
	if err = cmp.Or(refusal, err); isRefusal(err) && !errors.Is(err, errForked) && k.refused() == nil {
		in.respond(f, k.encodedRoster(), nil) // the caller will come to the same result
	} else {
		in.respond(f, k.encodedRoster(), err)
	}
	return greeted, err
}

// answerRoster answers a later exchange. After a refusal the next greeting tells the peer the reason.
func (k *keeper) answerRoster(in *accepted, f frame) {
	_, err := k.receiveRoster(&in.caller, f.body, true)
	if in.respond(f, k.encodedRoster(), err); isRefusal(err) {
		in.close()
	}
}
