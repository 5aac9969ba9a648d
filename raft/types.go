package raft

import (
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/raft/internal/link"
	"balsa/raft/internal/termstore"
)

// NodeID is a broker's id, Kafka's node.id.
type NodeID int32

// NoNode means "no leader known".
const NoNode NodeID = -1

// server returns the node's id as text. hashicorp/raft uses it both as server id and as address.
// Only the transport knows network addresses, so a node can change its address without a membership
// change.
func (n NodeID) server() string { return strconv.Itoa(int(n)) }

func parseNode(s string) NodeID {
	v, err := strconv.ParseInt(s, 10, 32)
	if err != nil {
		return NoNode
	}
	return NodeID(v)
}

// GroupID identifies a Raft group by a topic's UUID and a partition number. The zero GroupID is the
// cluster metadata.
type GroupID struct {
	Topic     [16]byte
	Partition int32
}

const groupIDLen = 20

func (g GroupID) appendTo(b []byte) []byte {
	e := wire.Encoder{B: b}
	groupFields(e.Fields(), &g)
	return e.B
}

// key returns the id in the term store.
func (g GroupID) key() termstore.ID { return termstore.ID(g.appendTo(nil)) }

// parseGroupID reads the id at the beginning of b, which has at least groupIDLen bytes.
func parseGroupID(b []byte) (g GroupID) {
	groupFields((&wire.Decoder{B: b}).Fields(), &g)
	return g
}

// String returns the name of the group's directory: the topic's UUID in hex, a dash, and the
// partition number.
func (g GroupID) String() string {
	return hex.EncodeToString(g.Topic[:]) + "-" + strconv.Itoa(int(g.Partition))
}

// ParseGroupID is the inverse of String.
func ParseGroupID(s string) (g GroupID, ok bool) {
	topic, partition, found := strings.Cut(s, "-")
	if !found || len(topic) != 2*len(g.Topic) {
		return GroupID{}, false
	}
	if _, err := hex.Decode(g.Topic[:], []byte(topic)); err != nil {
		return GroupID{}, false
	}
	n, err := strconv.ParseInt(partition, 10, 32)
	if err != nil || n < 0 {
		return GroupID{}, false
	}
	g.Partition = int32(n)
	return g, true
}

// hash spreads groups over connections and over the ranks of candidates. It is FNV-1a, except that
// the partition number is mixed in as one value.
func (g GroupID) hash() uint32 {
	const offsetBasis, prime = 2166136261, 16777619
	h := uint32(offsetBasis)
	for _, b := range g.Topic {
		h = (h ^ uint32(b)) * prime
	}
	return (h ^ uint32(g.Partition)) * prime
}

var (
	// ErrNotLeader means that this node does not lead the group. The entry was not written.
	ErrNotLeader = errors.New("not the leader")
	// ErrLeadershipLost means that the node lost its leadership before the entry was committed. The
	// entry may still be committed by the next leader.
	ErrLeadershipLost = errors.New("leadership lost")
	// ErrClosed means that the group or host is closed. An entry in flight may still be committed.
	ErrClosed = errors.New("raft group closed")
	// ErrUnknownGroup means that the other node has no replica of the group.
	ErrUnknownGroup = errors.New("unknown raft group")
	// ErrLostLog means that this node knows a term of the group, but the group's log is gone. The
	// replica must not vote: it no longer knows which entries it acknowledged, so its vote could
	// elect a leader that lacks them.
	ErrLostLog = errors.New("the log of a replica that took part before is missing")
	// ErrNoService means that the called node has not registered the service, so it has not carried out
	// the request. A third node that passes a call on also passes this error back.
	ErrNoService = errors.New("the node is starting, or its release lacks this service")
	// ErrUnreachable means that there is no connection to the node.
	ErrUnreachable = link.ErrUnreachable
)

// Entry is a committed entry.
type Entry struct {
	Index log.Index
	Epoch log.Epoch
	Kind  batch.Kind
	// Header is the header of the stored batch. It is zero in the metadata group, whose entries are
	// not batches.
	Header batch.Header
	// Payload depends on the entry:
	//   - internal entry: its payload
	//   - control batch, or data in a group opened with NeedPayload: the whole stored batch
	//   - other data: nil
	//   - metadata group: the command
	// It is valid only during Apply.
	Payload []byte
}

// Leadership describes the leader of a group as this replica knows it.
type Leadership struct {
	Leader NodeID    // NoNode if unknown
	Epoch  log.Epoch // the Raft term
	// Ready is true on a leader that has applied everything committed before its term. Only then
	// may it serve reads or make decisions.
	Ready bool
}

// machine is what the state machines of all groups have. Apply, Restore and the method that makes a
// snapshot are never called concurrently.
type machine interface {
	// Apply takes committed entries in order, each exactly once since the restored state. It
	// receives data and balsa's own internal entries, but not those of Raft. An entry of kind
	// batch.KindGap stands for entries that compaction removed, and may come more than once. Apply
	// must be deterministic: it uses no clock, no randomness and no I/O.
	Apply(entries []Entry)
	// Restore replaces the state. A nil state is the empty one.
	Restore(state []byte) error
	// LeadershipChanged is called in order, from one goroutine per host. It must not block.
	LeadershipChanged(Leadership)
}

// StateMachine applies the entries of a partition or of a coordinator shard.
type StateMachine interface {
	machine
	// StreamSnapshot returns the state after the last Apply. The bytes carry a version, and Restore
	// needs nothing else. They come in pieces, so that a checkpoint of a large state does not hold up
	// Apply. Each iteration yields the same bytes, whatever was applied since the call. A piece is
	// valid until the next.
	StreamSnapshot() iter.Seq[[]byte]
	// Reindex lets the machine keep an index of its log. A follower that fell behind the log start
	// receives the leader's state first, and then the log from its start. The state already contains
	// the effects of the first of these entries. They go to Reindex instead of Apply, in order.
	Reindex(entries []Entry)
	// Compacted reports, on the leader, whether compaction may have removed an entry that revokes
	// another. It does so once all members have removed the other. A replica that was not a member
	// meanwhile may still have that other entry. So if it comes back, it must start with an empty log.
	Compacted() bool
}

// MetadataMachine applies the entries of the metadata group.
type MetadataMachine interface {
	machine
	// Snapshot returns the state after the last Apply. The bytes carry a version, and Restore needs
	// nothing else.
	Snapshot() []byte
	// Verify returns an error if the payload of an entry, or a snapshot, is damaged.
	Verify(b []byte) error
	// ClusterOf returns the id that a snapshot or the payload of an entry gives the cluster, or "".
	ClusterOf(b []byte, isSnapshot bool) string
	// Err returns an error once the machine has met intact data that it cannot read. It applies
	// nothing from then on.
	Err() error
}

// mapError translates the library's errors to those of this package.
func mapError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, hraft.ErrNotLeader), errors.Is(err, hraft.ErrLeadershipTransferInProgress),
		errors.Is(err, hraft.ErrEnqueueTimeout):
		return ErrNotLeader
	case errors.Is(err, hraft.ErrLeadershipLost):
		return ErrLeadershipLost
	case errors.Is(err, hraft.ErrRaftShutdown):
		return ErrClosed
	}
	return fmt.Errorf("raft: %w", err)
}
