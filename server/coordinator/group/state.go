package group

import "balsa/internal/wire"

// State is the durable state of a shard: its groups by id. It changes only by Replay and Restore.
type State struct {
	groups map[string]*stored
	// producers holds the producers of transactions with offsets. After its last transaction a
	// producer stays until it expires.
	producers map[int64]*producer
	// readers has the groups with initialized share partitions in each topic.
	readers map[topicID]map[string]struct{}
	// metadata is the highest Image.Version in which a committed topic was found. A leader with an
	// older image cannot tell a deleted topic from a new one.
	metadata uint64
	leftOut  wire.LeftOut
}

// stored is the durable state of a group. A group without membership, consumer, share and streams
// is a simple group, whose consumers assign partitions themselves.
type stored struct {
	membership *Membership    // of a classic group
	consumer   *consumerState // of a consumer group
	share      *shareState    // of a share group
	streams    *streamsState  // of a streams group
	offsets    map[string]map[int32]Offset
	// pending holds the offsets of open transactions by partition, in the order of their commits.
	// Superseded ones come first.
	pending map[string]map[int32][]pendingOffset
}

// Membership is the durable state of a classic group after its last completed rebalance.
type Membership struct {
	Generation   int32
	ProtocolType string
	Protocol     string // the chosen assignor; empty without members
	Leader       string
	StateTime    int64 // ms: start of the group's state
	Members      []Member
}

// Member is the durable state of a member of a classic group.
type Member struct {
	ID               string
	InstanceID       *string // group.instance.id
	ClientID         string
	ClientHost       string
	RebalanceTimeout int32 // ms
	SessionTimeout   int32 // ms
	Subscription     []byte
	Assignment       []byte
}

// noTime means that a time is not known, or that an offset has no expiry time.
const noTime = -1

// Offset is a committed offset.
type Offset struct {
	TopicID     [16]byte
	Offset      int64
	LeaderEpoch int32 // -1: not known
	Metadata    string
	CommitTime  int64 // ms
	ExpireTime  int64 // ms; noTime unless the client set the retention time (OffsetCommit v2 to v4)
}

// NewState returns an empty state.
func NewState() *State {
	return &State{
		groups: map[string]*stored{}, producers: map[int64]*producer{}, readers: map[topicID]map[string]struct{}{},
	}
}

// Replay applies one record. The result depends only on the state and the record. An error means
// that the record is invalid or of a later release; the state is unchanged then.
//
// Replay skips records whose group id is longer than requests may have; see TakeLeftOut.
func (s *State) Replay(b []byte) error {
	if id := groupID(b); len(id) > maxID {
		s.leftOut.Add(id)
		return nil
	}
	r, err := decodeRecord(b)
	if err != nil {
		return err
	}
	r.apply(s)
	return nil
}

// simple reports whether the group has only offsets.
func (g *stored) simple() bool {
	return g.membership == nil && g.consumer == nil && g.share == nil && g.streams == nil
}

// obtain returns a group, which it creates if necessary.
func (s *State) obtain(group string) *stored {
	g := s.groups[group]
	if g == nil {
		g = &stored{offsets: map[string]map[int32]Offset{}, pending: map[string]map[int32][]pendingOffset{}}
		s.groups[group] = g
	}
	return g
}

func (r offsetCommitted) apply(s *State) {
	g := s.obtain(r.group)
	g.setOffset(r.topic, r.partition, r.offset)
	supersede(g.pending[r.topic][r.partition])
	s.metadata = max(s.metadata, r.metadata)
}

func (r offsetDeleted) apply(s *State) {
	g := s.groups[r.group]
	if g == nil {
		return
	}
	delete(g.offsets[r.topic], r.partition)
	if len(g.offsets[r.topic]) == 0 {
		delete(g.offsets, r.topic)
	}
	s.dropPending(r.group, r.topic, r.partition)
	s.dropIfNothing(r.group)
}

// dropIfNothing deletes a simple group that has no offsets left.
func (s *State) dropIfNothing(group string) {
	if g := s.groups[group]; g.simple() && len(g.offsets) == 0 && len(g.pending) == 0 {
		delete(s.groups, group)
	}
}

func (r groupStored) apply(s *State) {
	m := r.membership
	g := s.obtain(r.group)
	g.membership, g.consumer, g.streams = &m, nil, nil
}

func (r groupDeleted) apply(s *State) {
	g := s.groups[r.group]
	if g == nil {
		return
	}
	for topic, partitions := range g.pending {
		for partition := range partitions {
			s.dropPending(r.group, topic, partition)
		}
	}
	delete(s.groups, r.group)
	if g.share != nil {
		s.indexReader(r.group, g.share.partitions[shareInitialized])
	}
}

func (g *stored) setOffset(topic string, partition int32, o Offset) {
	partitions := g.offsets[topic]
	if partitions == nil {
		partitions = map[int32]Offset{}
		g.offsets[topic] = partitions
	}
	partitions[partition] = o
}

// offset returns the committed offset of a partition.
func (g *stored) offset(topic string, partition int32) (Offset, bool) {
	if g == nil {
		return Offset{}, false
	}
	o, ok := g.offsets[topic][partition]
	return o, ok
}
