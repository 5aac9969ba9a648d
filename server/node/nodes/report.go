package nodes

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/protocol/rules/nodestate"
	"balsa/raft"
)

// Stage tells how far a process has come.
type Stage uint8

// The stages.
const (
	Starting Stage = iota
	Serving        // it lets clients in
	Stopping
)

// Report is all that a node says about itself. Its maps and slices are replaced, never changed.
type Report struct {
	version

	Stage    Stage
	Services services
	Disk     Disk
	Hears    []heard // the other brokers that answer its heartbeats, sorted
	Clock    int64   // its system clock when it sent the report, in ms since 1970; 0: it does not tell
	// WrongClock says that the other nodes outvote its clock. The last release does not tell.
	WrongClock bool

	// Replicas can be long, so a Brief report leaves it out. Has names the last report with Replicas that
	// the sender has got from the receiver.
	Replicas Replicas
	Brief    bool
	Has      version
}

// version names a report.
type version struct {
	Process uint64 // raft.Host.Incarnation
	Number  uint64 // grows with each change in this process, because reports can overtake each other
}

func (v *version) fields(f *wire.Fields) {
	wire.Fixed64(f, &v.Process)
	wire.Uint(f, &v.Number)
}

// heard is a process of a node.
type heard struct {
	node    raft.NodeID
	process uint64 // 0: unknown
}

// Disk is a node's judgement of its own disk.
type Disk struct {
	Condition nodestate.Condition
	// Slowest and Fastest are the times of its recent probes.
	Slowest, Fastest time.Duration
}

// Replicas names the replicas of a node that do less than the other nodes assume.
type Replicas struct {
	// OutOfService were set aside, have stopped after a failure of their log, or have no vote yet.
	OutOfService map[raft.GroupID]struct{}
	// NotLed has the groups that the node has ceased to lead without a successor, with their latest epochs.
	NotLed map[raft.GroupID]log.Epoch
}

// differs reports whether the other nodes must hear of a change. Times of probes and clocks change
// constantly, and can wait for the next report.
func (r *Report) differs(o *Report) bool {
	return r.Stage != o.Stage || r.Services != o.Services || r.Disk.Condition != o.Disk.Condition ||
		r.WrongClock != o.WrongClock ||
		!maps.Equal(r.Replicas.OutOfService, o.Replicas.OutOfService) ||
		!maps.Equal(r.Replicas.NotLed, o.Replicas.NotLed) || !slices.Equal(r.Hears, o.Hears)
}

// Fields implements wire.Message. A reader skips the bytes after the fields that it knows, so a later
// release can append fields.
func (r *Report) Fields(f *wire.Fields) {
	const groupBytes, heardBytes = 17, 9 // at least
	f.Version(1)
	r.fields(f)
	wire.Byte(f, &r.Stage)
	wire.Uint(f, &r.Services[0])
	wire.Uint(f, &r.Services[1])
	f.Str((*string)(&r.Disk.Condition))
	wire.Int(f, &r.Disk.Slowest)
	wire.Int(f, &r.Disk.Fastest)
	wire.List(f, &r.Hears, heardBytes, func(h *heard) {
		wire.Int(f, &h.node)
		wire.Fixed64(f, &h.process)
	})
	wire.Int(f, &r.Clock)
	if f.Bool(&r.Brief); !r.Brief {
		groupMap(f, &r.Replicas.OutOfService, groupBytes, func(*struct{}) {})
		groupMap(f, &r.Replicas.NotLed, groupBytes+1, func(epoch *log.Epoch) { wire.Int(f, epoch) })
	}
	r.Has.fields(f)
	if r.WrongClock || f.More() {
		f.Bool(&r.WrongClock)
	}
	f.Rest(new([]byte))
}

// groupMap describes a map by group, each of whose entries has at least some bytes.
func groupMap[V any](f *wire.Fields, m *map[raft.GroupID]V, least uint64, value func(*V)) {
	wire.Map(f, m, least, compareGroups, func(id *raft.GroupID, v *V) {
		wire.ID(f, &id.Topic)
		wire.Int(f, &id.Partition)
		value(v)
	})
}

func compareGroups(a, b raft.GroupID) int {
	return cmp.Or(bytes.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
}

// services is a set of the numbers in server/node/peer/services.go.
type services [2]uint64

// servicesOf ignores the highest bit of each number, which marks an envelope.
func servicesOf(numbers []uint8) (s services) {
	for _, n := range numbers {
		s[n/64%2] |= 1 << (n % 64)
	}
	return s
}

func (s services) has(number uint8) bool { return s[number/64%2]&(1<<(number%64)) != 0 }
