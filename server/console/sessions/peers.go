package sessions

import (
	"context"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/node/nodes"
	"balsa/server/node/peer"
)

// AskOthers implements Config.Others. A node that does not answer asks by itself later.
func AskOthers(peers *peer.Peers, table *nodes.Table) func(context.Context, LogoutRequest) (ended, sure bool) {
	return func(ctx context.Context, q LogoutRequest) (ended, sure bool) {
		sure = table.Stage(peers.Node()) == nodes.Serving // a starting node may not know all brokers
		peer.CallEach(ctx, peers, table.Brokers(), logoutsService, q, func(_ raft.NodeID, answer loggedOut, err error) {
			ended = ended || err == nil && bool(answer)
		})
		return ended, sure
	}
}

// Serve answers AskOthers on the other nodes.
func (s *Store) Serve(peers *peer.Peers) {
	peer.Handle(peers, logoutsService, func(_ context.Context, _ raft.NodeID, q LogoutRequest) (loggedOut, error) {
		return loggedOut(s.Answer(q)), nil
	})
}

const logoutsService peer.Service[LogoutRequest, loggedOut] = peer.Logouts

type loggedOut bool

// Fields implements wire.Message.
func (q *LogoutRequest) Fields(f *wire.Fields) {
	f.Version(1)
	f.Str(&q.User)
	f.Str(&q.ID)
	wire.Int(f, &q.Begun)
	f.Bool(&q.End)
}

// Fields implements wire.Message.
func (l *loggedOut) Fields(f *wire.Fields) {
	f.Version(1)
	f.Bool((*bool)(l))
}
