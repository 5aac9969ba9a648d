package leadership

import (
	"context"
	"maps"
	"slices"

	"balsa/log"
	"balsa/raft"
	"balsa/server/peer"
)

const inSyncService peer.Service[doubts, verdict] = peer.InSync

// doubts asks the leaders whether replicas have caught up. It is empty while all are in sync, so
// idle partitions add nothing to a question or an answer.
type doubts map[replica]doubt

// doubt names the process and the assignment that a broker asks about. The leader may not know yet
// that the node has restarted, or that the partition was reassigned.
type doubt struct {
	incarnation    uint64
	partitionEpoch int32
}

// Fields implements peer.Message.
func (d *doubts) Fields(f *peer.Fields) {
	f.Version(1)
	peer.Entries(f, (*map[replica]doubt)(d), func(r *replica, one *doubt) {
		r.fields(f)
		peer.Fixed64(f, &one.incarnation)
		peer.Int(f, &one.partitionEpoch)
	})
}

// confirmations are replicas that have caught up, each with the epoch of the leader that says so.
type confirmations map[replica]log.Epoch

// verdict is a broker's answer about the partitions that it leads. A replica that it does not name
// keeps its state: the broker may have lost the leadership, or know nothing yet.
type verdict struct {
	behind    []replica
	confirmed confirmations
}

// Fields implements peer.Message.
func (v *verdict) Fields(f *peer.Fields) {
	f.Version(1)
	peer.List(f, &v.behind, 18, func(r *replica) { r.fields(f) })
	peer.Entries(f, (*map[replica]log.Epoch)(&v.confirmed), func(r *replica, epoch *log.Epoch) {
		r.fields(f)
		peer.Int(f, epoch)
	})
}

// verdict returns this broker's answer to a question.
func (l *laggards) verdict(asked doubts) verdict {
	return verdict{slices.Collect(maps.Keys(l.own())), l.confirm(asked)}
}

// serveDoubts answers the question of another broker.
func (l *laggards) serveDoubts(_ context.Context, _ raft.NodeID, asked doubts) (verdict, error) {
	return l.verdict(asked), nil
}

// confirm returns the replicas in question that have caught up with this node as their leader. It
// leaves out those that a reassignment is still adding: the acknowledgements may be those of a
// canceled reassignment, whose log is deleted.
func (v *View) confirm(asked doubts) confirmations {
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
