package leadership

import (
	"context"
	"maps"
	"slices"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/node/peer"
)

const inSyncService peer.Service[isrRequest, isrReport] = peer.InSync

// isrRequest asks the leaders whether replicas have caught up. It is empty while all are in sync,
// so idle partitions add nothing to a request or an answer.
type isrRequest map[replica]isrQuery

// isrQuery names the process and the assignment that a broker asks about. The leader may not know
// yet that the node has restarted, or that the partition was reassigned.
type isrQuery struct {
	incarnation    uint64
	partitionEpoch int32
}

// Fields implements wire.Message.
func (d *isrRequest) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Entries(f, (*map[replica]isrQuery)(d), func(r *replica, one *isrQuery) {
		r.fields(f)
		wire.Fixed64(f, &one.incarnation)
		wire.Int(f, &one.partitionEpoch)
	})
}

// confirmations are replicas that have caught up, each with the epoch of the leader that says so.
type confirmations map[replica]log.Epoch

// isrReport is a broker's answer about the partitions that it leads. A replica that it does not
// name keeps its state: the broker may have lost the leadership, or know nothing yet.
type isrReport struct {
	behind    []replica
	confirmed confirmations
}

// Fields implements wire.Message.
func (v *isrReport) Fields(f *wire.Fields) {
	f.Version(1)
	wire.List(f, &v.behind, 18, func(r *replica) { r.fields(f) })
	wire.Entries(f, (*map[replica]log.Epoch)(&v.confirmed), func(r *replica, epoch *log.Epoch) {
		r.fields(f)
		wire.Int(f, epoch)
	})
}

// isrReport returns this broker's answer to a request.
func (l *laggards) isrReport(asked isrRequest) isrReport {
	return isrReport{slices.Collect(maps.Keys(l.own())), l.confirm(asked)}
}

// serveISR answers the request of another broker.
func (l *laggards) serveISR(_ context.Context, _ raft.NodeID, asked isrRequest) (isrReport, error) {
	return l.isrReport(asked), nil
}

// confirm returns the replicas in question that have caught up with this node as their leader. It
// leaves out those that a reassignment is still adding: the acknowledgements may be those of a
// canceled reassignment, whose log is deleted.
func (v *View) confirm(asked isrRequest) confirmations {
	image, confirmed := v.Image(), confirmations{}
	for r, d := range asked {
		g := v.replicas.Group(r.group)
		p, _ := image.Partition(r.group.Topic, r.group.Partition)
		if g == nil || p.Epoch < d.partitionEpoch || slices.Contains(p.Adding, r.node) {
			continue
		}
		if epoch := g.Leadership().Epoch; g.InSync(epoch, r.node, d.incarnation) {
			confirmed[r] = epoch
		}
	}
	return confirmed
}
