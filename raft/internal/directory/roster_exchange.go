package directory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"balsa/internal/wire"
	"balsa/raft/internal/link"
)

// Two nodes exchange their rosters after the hello of each connection. They do so again before the
// first request that follows a change. So a node never gets an entry of a log before it has stored
// the roster that the entry's author had. The stamps travel with each roster, and no request waits for them.

// RosterFrame is the body of link.FrameRoster, in both directions.
type RosterFrame struct {
	*Roster
	stamps stamps
	// refused says that another peer refuses the sender, see Keeper.Refused.
	refused bool
}

const maxRosterFrame = maxRosterLen + maxStampsLen

var errTooOld = errors.New("the other node runs balsa 0.5, and this one runs beside only 0.6 or later: " +
	"upgrade all nodes one release at a time, or stop all nodes and upgrade them together")

// Fields implements wire.Message.
func (r *RosterFrame) Fields(f *wire.Fields) {
	if f.Reading() {
		r.Roster = &Roster{}
	}
	r.Roster.Fields(f)
	r.stamps.Fields(f)
	if f.Reading() && !f.More() {
		f.Fail(errTooOld)
	}
	pasts{&r.stamps}.Fields(f)
	f.Bool(&r.refused)
}

func decodeRoster(body []byte) (RosterFrame, error) {
	var r RosterFrame
	if len(body) > maxRosterFrame {
		return r, fmt.Errorf("%w: roster of %d bytes", link.ErrMalformed, len(body))
	}
	err := link.Decode(body, &r)
	return r, err
}

// Greeting is the result of the first frames of a connection.
type Greeting struct {
	link.Hello       // of the peer
	directory  ID    // of the peer
	entry      Entry // of the peer's node in this node's roster, at that time
}

// nodeOf returns the sender of a hello. A node that does not know its cluster yet assumes the sender's.
func (k *Keeper) nodeOf(peer *link.Hello) Node {
	return Node{cmp.Or(k.Cluster(), peer.Cluster), peer.From}
}

// acceptDirectory returns an error if this node or the peer has a replaced directory.
func (k *Keeper) acceptDirectory(peer link.Hello, theirs *Roster) (Greeting, error) {
	own, n := k.roster.current.Load(), k.nodeOf(&peer)
	return Greeting{Hello: peer, directory: theirs.ID, entry: own.Joined[n]}, cmp.Or(k.Refused(), own.check(n, theirs))
}

// Check returns an error if either end's directory has been refused since a greeting.
func (k *Keeper) Check(g *Greeting) error {
	if e := k.roster.current.Load().Joined[k.nodeOf(&g.Hello)]; e != g.entry && e.ID != g.directory {
		return fmt.Errorf("node %d: %w", g.From, ErrReplaced)
	}
	return k.Refused()
}

// receiveRoster merges the roster in a frame into this node's, and returns it. called says that the peer
// has opened the connection.
func (k *Keeper) receiveRoster(peer *link.Hello, body []byte, called bool) (*Roster, error) {
	theirs, err := decodeRoster(body)
	if err != nil {
		return nil, err
	}
	return theirs.Roster, k.mergeFrame(peer, theirs, called)
}

// mergeFrame learns the roster and the stamps of a peer. It learns nothing, and returns the reason, if the
// directory of either node is refused. So a node never stores facts from a history that is not its own.
func (k *Keeper) mergeFrame(peer *link.Hello, theirs RosterFrame, called bool) error {
	n := k.nodeOf(peer)
	said, err := k.examine(n, theirs)
	if err == nil {
		if said.process = peer.Incarnation; called {
			said.heard = time.Now()
		}
		k.hear(n.Node, said, theirs.stamps.own.id != 0)
		if theirs.refused {
			err = fmt.Errorf("node %d: %w", n.Node, errRefusedByOthers)
		}
	}
	if err != nil {
		k.PeerRefused(n.Node)
	}
	if err = cmp.Or(k.Refused(), err); err != nil {
		return err
	}
	if err := k.Merge(theirs.Joined); err != nil {
		return err
	}
	k.mergeStamps(n, theirs.stamps)
	return nil
}

func (k *Keeper) encodedRoster() []byte {
	return wire.Append(nil, &RosterFrame{k.roster.current.Load(), k.stampsToSend(), k.Refused() != nil})
}

// Exchange is the caller's side of the exchanges on one link. All methods but GreetRoster are safe for
// concurrent use.
type Exchange struct {
	keeper   *Keeper
	control  *link.Conn
	greeting Greeting

	shared  atomic.Pointer[Roster] // this node's roster at the last exchange
	stamped atomic.Uint64          // the count of its stamp at that time
	sharing chan struct{}          // holds a token during an exchange
}

// NewExchange returns the exchange of a link that has no connection yet.
func (k *Keeper) NewExchange() *Exchange {
	x := &Exchange{keeper: k, sharing: make(chan struct{}, 1)}
	x.shared.Store(k.roster.current.Load()) // each greeting sends this one, or a later one
	return x
}

// GreetRoster makes the first exchange on a connection. Later exchanges use the link's first connection.
func (x *Exchange) GreetRoster(c *link.Conn, answer link.Hello) error {
	k := x.keeper
	body, err := c.RoundTrip(link.FrameRoster, k.encodedRoster())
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

// PeerNode returns the node at the other end.
func (x *Exchange) PeerNode() Node { return x.keeper.nodeOf(&x.greeting.Hello) }

// lacksRoster reports whether this node's roster has changed since the link's last exchange.
func (x *Exchange) lacksRoster() bool { return x.shared.Load() != x.keeper.roster.current.Load() }

// ShareRoster returns when the peer has stored this node's roster. Concurrent calls share an exchange.
func (x *Exchange) ShareRoster(ctx context.Context) error {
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
	_, err := x.ExchangeRosters(ctx)
	return err
}

// IsStale reports whether the link needs an exchange, and has none under way.
func (x *Exchange) IsStale() bool {
	return (x.lacksRoster() || x.stamped.Load() != x.keeper.ownStamp().count) && len(x.sharing) == 0
}

// Refresh makes an exchange, unless one is under way. After a failure the link stays stale.
func (x *Exchange) Refresh(ctx context.Context) {
	select {
	case x.sharing <- struct{}{}:
		_, _ = x.ExchangeRosters(ctx)
		<-x.sharing
	default:
	}
}

// ExchangeRosters returns the peer's roster. It ends the link if the directory of either node is refused.
func (x *Exchange) ExchangeRosters(ctx context.Context) (theirs *Roster, err error) {
	k, control := x.keeper, x.control
	own, stamped := k.roster.current.Load(), k.ownStamp().count
	if err := k.Check(&x.greeting); err != nil {
		control.Close()
		return nil, fmt.Errorf("%w: %w", link.ErrUnreachable, err)
	}
	body, err := control.Request(ctx, link.FrameRoster, k.encodedRoster(), nil)
	if err != nil {
		return nil, err
	}
	defer control.Free(body)
	if theirs, err = k.receiveRoster(&x.greeting.Hello, body, false); isRefusal(err) {
		control.Close()
	}
	if err != nil {
		return nil, err
	}
	x.shared.Store(own)
	x.stamped.Store(stamped)
	return theirs, nil
}

// GreetCaller is the listener's side of the first exchange on a connection. A refused caller gets
// the roster too, because that tells it the reason. checkSingle returns an error if the caller is a copy.
func (k *Keeper) GreetCaller(in *link.Inbound, checkSingle func(link.Hello) error) (Greeting, error) {
	f, err := in.ReadGreeting(link.FrameRoster, maxRosterFrame)
	if err != nil {
		return Greeting{}, fmt.Errorf("read roster: %w", err)
	}
	theirs, err := decodeRoster(f.Body)
	if err != nil {
		return Greeting{}, err
	}
	// A copy of the cluster has its own history, so its roster must not be merged.
	if err = checkSingle(in.Caller); err == nil {
		err = k.mergeFrame(&in.Caller, theirs, true)
	}
	greeted, refusal := k.acceptDirectory(in.Caller, theirs.Roster)
	if err = cmp.Or(refusal, err); isRefusal(err) && !errors.Is(err, errForked) && k.Refused() == nil {
		in.Respond(f, k.encodedRoster(), nil) // the caller will come to the same result
	} else {
		in.Respond(f, k.encodedRoster(), err)
	}
	return greeted, err
}

// AnswerRoster answers a later exchange. After a refusal the next greeting tells the peer the reason.
func (k *Keeper) AnswerRoster(in *link.Inbound, f link.Frame) {
	_, err := k.receiveRoster(&in.Caller, f.Body, true)
	if in.Respond(f, k.encodedRoster(), err); isRefusal(err) {
		in.Close()
	}
}
