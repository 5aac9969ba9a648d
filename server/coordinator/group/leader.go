package group

import (
	"iter"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/rules/bounds"
)

// Topics gives a Leader access to the cluster's topics.
type Topics interface {
	// ByName returns the id and the number of partitions of a topic.
	ByName(name string) (id [16]byte, partitions int32, ok bool)
	// ByID returns the name and the number of partitions of a topic.
	ByID(id [16]byte) (name string, partitions int32, ok bool)
	// Names iterates over the names of all topics.
	Names() iter.Seq[string]
	// Version returns the version of the metadata. It grows with every change of the results of the
	// other methods.
	Version() uint64
}

// Environment connects a Leader to the broker.
type Environment struct {
	Config Config
	// Topics returns the current topics.
	Topics func() Topics
	// Deleted says whether the metadata records the deletion of a topic. If it is nil, each topic that
	// Topics lacks counts as deleted.
	Deleted func(topic [16]byte) bool
	// ProducerIDExpiration returns the current producer.id.expiration.ms. If it is nil, Config has
	// the value.
	ProducerIDExpiration func() time.Duration
	// OffsetsRetention does the same for offsets.retention.minutes.
	OffsetsRetention func() time.Duration
	// GroupConfig returns a config that was set for a single group; ok is false if it was not set.
	GroupConfig func(group, name string) (value string, ok bool)
	// IsQueue says whether a topic has cleanup.policy=ack. If it is nil, none has.
	IsQueue func(topic string) bool
	// Keeps says whether the offsets or share partitions of a group count for what a queue keeps.
	// Nil: they always do.
	Keeps func(group, topic string) bool
	// Regexes matches the regular expressions of members. If it is nil, the Leader matches them
	// itself, however long that takes.
	Regexes Regexes
	// ClockAgreed allows offsets, groups and producers to expire. It may be nil.
	ClockAgreed timers.Agreement
	// CorrectTime returns the time of the other nodes if this node's clock is wrong. It may be nil.
	CorrectTime func(now time.Time) time.Time
	// Bounds has the limits on groups, offsets and members, and learns of refusals. It may be nil.
	Bounds *bounds.Guard
	// NewID returns a random UUID in its text form.
	NewID  func() string
	Logger *slog.Logger
}

// Write asks the host to replicate records: all of them or none.
type Write struct {
	// Records are replayed in this order. A Write without records is done when the Writes before it
	// are done.
	Records [][]byte
	// OffsetsOnly is set if the Leader's memory does not depend on the records. Then Done handles a
	// failed write. After any other failed Write the host must Close the Leader and create a new
	// one from State.
	OffsetsOnly bool
	// Done must be called once, after the records were replayed in State, or with the error if they
	// were not written.
	Done func(now time.Time, err *kerr.Error)
}

// Leader makes the decisions for the groups of one shard.
type Leader struct {
	env       Environment
	state     *State
	classics  map[string]*classicGroup
	consumers map[string]*consumerGroup // by id, also empty ones
	shares    map[string]*shareGroup    // by id, also empty ones
	streams   map[string]*streamsGroup  // by id, also empty ones
	// deleting counts the deletions of each group that are being written. Such a group counts as
	// deleted, although State still has it.
	deleting map[string]int
	// writing counts the writes in progress of each group. State does not have their records yet.
	writing map[string]int
	// verifying, committing and ending hold operations in progress by producer id: commits whose
	// transaction is being verified, writes of pending offsets, and writes of a transaction's end.
	verifying  map[int64]map[*Verification]struct{}
	committing map[int64]int
	ending     map[int64]int
	writes     []Write
	tasks      []*ShareTask
	topics     []*TopicsTask
	parked     map[*awaitedTask]struct{} // requests that wait for the partitions' leaders
	timers     timers.Heap
	retention  timers.Timer
	leftGroups timers.Timer
	closed     *kerr.Error         // error for all later responses; nil before Close
	rights     Rights              // of the client whose request is being handled
	keepers    map[string][]Keeper // by group: the users of its members
	tallies    tallies
}

// NewLeader returns a Leader for the groups of state. The host continues to replay records into
// state. Every member gets a full session timeout.
func NewLeader(env Environment, state *State, now time.Time) *Leader {
	l := &Leader{
		env:        env,
		state:      state,
		classics:   map[string]*classicGroup{},
		consumers:  map[string]*consumerGroup{},
		shares:     map[string]*shareGroup{},
		streams:    map[string]*streamsGroup{},
		deleting:   map[string]int{},
		writing:    map[string]int{},
		verifying:  map[int64]map[*Verification]struct{}{},
		committing: map[int64]int{},
		ending:     map[int64]int{},
		parked:     map[*awaitedTask]struct{}{},
		keepers:    map[string][]Keeper{},
	}
	l.tallies = l.newTallies()
	for id, s := range sorted(state.groups) {
		if s.consumer != nil {
			g := l.newConsumerGroup(id, s.consumer.clone())
			l.consumers[id] = g
			l.startConsumerTimers(g, now)
		}
		if s.share != nil {
			g := l.newShareGroup(id, s.share.clone(), now)
			l.shares[id] = g
			l.requestTasks(g)
		}
		if s.streams != nil {
			g := l.newStreamsGroup(id, s.streams.clone())
			l.streams[id] = g
			l.startStreamsTimers(g, now)
		}
		if s.membership != nil && len(s.membership.Members) > 0 {
			g := l.loadClassic(id)
			for _, m := range g.members {
				l.restartSession(m, now)
			}
			if len(g.members) > int(env.Config.MaxSize) {
				l.prepareRebalance(g, now, "group.max.size was lowered")
			}
		}
	}
	// Not at once: a failed write ends the term, and with a failed log the terms would follow without a pause.
	l.leftGroups.Fire = l.deleteLeftGroups
	l.timers.Schedule(&l.leftGroups, now.Add(time.Second))
	l.retention.Fire = l.checkRetention
	l.timers.Schedule(&l.retention, now.Add(env.Config.OffsetsRetentionCheckInterval))
	return l
}

// Handle decides a request. reply gets the response, now or later, in the version of the request.
// DescribeGroups, DeleteGroups and OffsetFetch (in the form of version 8) must name one group each:
// the host splits larger requests. The Leader keeps the strings of the request, which must not
// change, and copies its byte slices. It panics if req is not a group request.
func (l *Leader) Handle(now time.Time, client Client, req kmsg.Request, reply Reply) {
	if group := memberGroup(req); group != "" && client.Keeper != nil {
		l.forgetKeepers(group)
		defer l.addKeeper(group, client.Keeper)
	}
	l.rights, client.Rights, client.Keeper = client.Rights, nil, nil
	version := req.GetVersion()
	versioned := func(r kmsg.Response) {
		r.SetVersion(version)
		reply(r)
	}
	if refused := l.refuseMember(now, client, req); refused != nil {
		versioned(refused)
		return
	}
	switch req := req.(type) {
	case *kmsg.JoinGroupRequest:
		l.join(now, client, req, versioned)
	case *kmsg.SyncGroupRequest:
		l.sync(now, req, versioned)
	case *kmsg.HeartbeatRequest:
		l.heartbeat(now, req, versioned)
	case *kmsg.LeaveGroupRequest:
		l.leave(now, req, versioned)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		l.consumerHeartbeat(now, client, req, versioned)
	case *kmsg.ConsumerGroupDescribeRequest:
		versioned(l.describeConsumer(req))
	case *kmsg.ShareGroupHeartbeatRequest:
		l.shareHeartbeat(now, client, req, versioned)
	case *kmsg.ShareGroupDescribeRequest:
		versioned(l.describeShare(req))
	case *kmsg.StreamsGroupHeartbeatRequest:
		l.streamsHeartbeat(now, client, req, versioned)
	case *kmsg.StreamsGroupDescribeRequest:
		versioned(l.describeStreams(req))
	case *kmsg.DescribeShareGroupOffsetsRequest:
		versioned(l.describeShareOffsets(req))
	case *kmsg.AlterShareGroupOffsetsRequest:
		l.alterShareOffsets(now, req, versioned)
	case *kmsg.DeleteShareGroupOffsetsRequest:
		l.deleteShareOffsets(req, versioned)
	case *kmsg.OffsetCommitRequest:
		l.commitOffsets(now, req, versioned)
	case *kmsg.OffsetFetchRequest:
		l.fetchOffsets(req, versioned)
	case *kmsg.OffsetDeleteRequest:
		l.deleteOffsets(now, req, versioned)
	case *kmsg.ListGroupsRequest:
		versioned(l.list(req))
	case *kmsg.DescribeGroupsRequest:
		versioned(l.describe(req))
	case *kmsg.DeleteGroupsRequest:
		l.deleteGroup(req, versioned)
	default:
		panic("not a group request: " + kmsg.NameForKey(req.Key()))
	}
}

// TakeWrites returns the writes since the last call, in order.
func (l *Leader) TakeWrites() []Write {
	w := l.writes
	l.writes = nil
	return w
}

// NextDeadline returns the time at which Expire has to be called.
func (l *Leader) NextDeadline() time.Time {
	at, _ := l.timers.Next() // the retention check is always scheduled
	return at
}

// Expire runs the timers that are due, such as those of sessions, joins, syncs and offset
// retention.
func (l *Leader) Expire(now time.Time) { l.timers.Expire(now) }

// Close answers all waiting requests with err. The Leader must not be used afterwards, except that
// the host may still call Write.Done.
func (l *Leader) Close(err *kerr.Error) {
	for _, g := range sorted(l.classics) {
		for _, m := range g.members {
			m.answerJoin(joinError(m.id, err))
			m.answerSync(syncError(err))
		}
	}
	for _, g := range sorted(l.shares) {
		for _, d := range g.deletions {
			d.done(nil, err)
		}
	}
	for a := range l.parked {
		a.fail(err)
	}
	l.closed, l.writes, l.tasks, l.topics = err, nil, nil, nil
	l.timers.Clear()
}

// findClassic returns a classic group from memory or State; nil if there is none.
func (l *Leader) findClassic(id string) *classicGroup {
	if l.consumers[id] != nil || l.shares[id] != nil || l.streams[id] != nil {
		return nil
	}
	if g := l.classics[id]; g != nil {
		return g
	}
	if l.state.groups[id] == nil || l.deleting[id] > 0 {
		return nil
	}
	return l.loadClassic(id)
}

func (l *Leader) loadClassic(id string) *classicGroup {
	var g *classicGroup
	if s := l.state.groups[id]; s != nil && l.deleting[id] == 0 {
		g = loadClassicGroup(id, s.membership)
	} else {
		g = newClassicGroup(id)
	}
	l.addClassic(g)
	return g
}

// addClassic adds a classic group to the Leader.
func (l *Leader) addClassic(g *classicGroup) {
	l.classics[g.id] = g
	g.syncTimer.Fire = func(now time.Time) { l.expireSync(g, now) }
	for _, m := range g.members {
		l.armSession(g, m)
	}
}

// write adds a Write with records of one group; group is "" if they belong to none or to several.
func (l *Leader) write(group string, records []record, offsetsOnly bool, done func(now time.Time, err *kerr.Error)) {
	encoded := make([][]byte, len(records))
	for i, r := range records {
		encoded[i] = encodeRecord(r)
	}
	if !offsetsOnly {
		l.tallies.wrote(encoded)
	}
	count(l.writing, group, 1)
	l.writes = append(l.writes, Write{
		Records:     encoded,
		OffsetsOnly: offsetsOnly,
		Done: func(now time.Time, err *kerr.Error) {
			count(l.writing, group, -1)
			done(now, err)
		},
	})
}

// commit writes records that the Leader's copy of the group has already applied. It calls done when
// they, and all earlier writes of the group, are durable. No response may show a decision earlier:
// a new leader that does not know it may decide differently.
func (l *Leader) commit(group string, records []record, done func(err *kerr.Error)) {
	if len(records) == 0 && l.writing[group] == 0 {
		done(nil)
		return
	}
	l.write(group, records, len(records) == 0, func(_ time.Time, err *kerr.Error) { done(err) })
}

// afterWrites calls answer when all writes since mark, an earlier len(l.writes), are done. If there
// are none it calls it at once.
func (l *Leader) afterWrites(mark int, answer func(err *kerr.Error)) {
	if len(l.writes) == mark {
		answer(nil)
		return
	}
	last := &l.writes[len(l.writes)-1]
	done := last.Done
	last.Done = func(now time.Time, err *kerr.Error) {
		done(now, err)
		answer(err)
	}
}

func count[K comparable](m map[K]int, key K, by int) {
	if m[key] += by; m[key] == 0 {
		delete(m, key)
	}
}

// dropClassicGroup removes a group from memory.
func (l *Leader) dropClassicGroup(g *classicGroup) {
	l.timers.Cancel(&g.joinTimer)
	l.timers.Cancel(&g.syncTimer)
	for _, t := range g.pending {
		l.timers.Cancel(t)
	}
	for _, m := range g.members {
		l.timers.Cancel(&m.session)
	}
	delete(l.classics, g.id)
}
