package share

import (
	"fmt"

	"balsa/internal/wire"
)

// Epoch orders the requests that create, replace and delete a group's share partitions, so that a
// delayed request cannot undo a later one. It is Kafka's state epoch.
//
// Every request of a coordinator gets a new Epoch: the Raft term of its shard, and the request's
// number within that term. So epochs grow for each group across failovers of the coordinator, and
// also when the group is deleted and created again.
type Epoch struct {
	Shard  int32
	Term   int64
	Number int64 // of the request within the term
}

// Before reports whether e is an earlier request of the same shard. Epochs of different shards have
// no order.
func (e Epoch) Before(o Epoch) bool {
	return e.Shard == o.Shard && (e.Term < o.Term || e.Term == o.Term && e.Number < o.Number)
}

func (e Epoch) String() string { return fmt.Sprintf("%d.%d of shard %d", e.Term, e.Number, e.Shard) }

// AppendTo appends e to an encoding.
func (e Epoch) AppendTo(w *wire.Encoder) {
	w.Varint(int64(e.Shard))
	w.Varint(e.Term)
	w.Varint(e.Number)
}

// DecodeEpoch reads the encoding of AppendTo.
func DecodeEpoch(d *wire.Decoder) Epoch {
	return Epoch{Shard: d.I32(), Term: d.Varint(), Number: d.Varint()}
}
