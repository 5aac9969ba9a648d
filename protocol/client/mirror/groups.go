package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/mirroring"
)

const (
	groupsAtOnce  = 200 // in one OffsetFetch
	commitsAtOnce = 8
	// renewInterval is how often offsets are committed although they have not changed. The target would
	// otherwise count their retention from the day on which it first got them.
	renewInterval = time.Hour
)

// groupsResult is the outcome of one round of copying offsets.
type groupsResult struct {
	err     error
	renewed time.Time // when the last round began that has committed all offsets; zero: none
	// digests has the groups with offsets in the mirrors. A digest changes with its offsets at the source.
	digests map[string]uint64
	active  []string // those of them with members at the source
	beyond  []string // those with an offset beyond the end that the source was last seen to have
	ahead   []string // groups without members that have read further in the target than at the source
}

// offsetsRound copies the offsets of all groups once.
type offsetsRound struct {
	*Mirror

	mirrors        map[string]*topic
	source, target map[string]kmsg.ListGroupsResponseGroup
	renew          bool
	result         groupsResult
}

// copyOffsets copies the offsets that the source's groups have in the mirrors. While the Mirror only
// observes, it only reads them. Calls must not overlap.
func (m *Mirror) copyOffsets(ctx context.Context) groupsResult {
	began := time.Now()
	m.mu.Lock()
	r := &offsetsRound{Mirror: m, mirrors: map[string]*topic{}, renew: began.Sub(m.groups.renewed) > renewInterval}
	topics := m.topics
	r.result.renewed, r.result.digests = m.groups.renewed, map[string]uint64{}
	m.mu.Unlock()
	for _, t := range topics {
		if t.flows() {
			r.mirrors[t.name] = t
		}
	}
	r.fail(r.run(ctx))
	if r.result.err == nil && m.mode != observing {
		for _, t := range r.mirrors {
			for _, p := range t.progress {
				if !p.noteOffsets(began) {
					r.renew = false
				}
			}
		}
		if r.renew {
			r.result.renewed = began
		}
	}
	if r.result.err != nil {
		r.result.err = fmt.Errorf("copy the groups' offsets: %w", r.result.err)
	}
	m.setProblem("offsets", r.result.err)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.groups = r.result
	return r.result
}

// fail keeps the first error. The round goes on with the other groups.
func (r *offsetsRound) fail(err error) {
	r.result.err = cmp.Or(r.result.err, err)
}

func (r *offsetsRound) run(ctx context.Context) (err error) {
	if r.target, err = listGroups(ctx, r.Target); err != nil {
		return atTarget(err)
	}
	r.source, err = listGroups(ctx, r.Source)
	r.fail(atSource(err)) // the brokers that have answered still count
	if err == nil {
		r.tellVanished()
	}
	var names, shared []string
	for _, name := range slices.Sorted(maps.Keys(r.source)) {
		if g := r.source[name]; strings.EqualFold(g.GroupType, "share") || g.ProtocolType == "share" {
			shared = append(shared, name)
		} else if name != mirroring.NotesGroup {
			names = append(names, name)
		}
	}
	if len(shared) > 0 {
		r.tell("the state of share groups is not copied: %s", Some(shared))
	}
	for chunk := range slices.Chunk(names, groupsAtOnce) {
		r.copyGroups(ctx, chunk)
	}
	return ctx.Err()
}

// tellVanished names the groups that look like copies, although the source lacks them.
func (r *offsetsRound) tellVanished() {
	vanished := slices.DeleteFunc(slices.Sorted(maps.Keys(r.target)), func(name string) bool {
		return name == mirroring.NotesGroup || r.target[name].ProtocolType != "" || r.source[name].Group != ""
	})
	if len(vanished) > 0 {
		r.tell("groups that the source does not have keep their offsets in the target: %s", Some(vanished))
	}
}

// listGroups asks all brokers, without a filter: later versions of Kafka have more states and types.
func listGroups(ctx context.Context, client *kgo.Client) (map[string]kmsg.ListGroupsResponseGroup, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := kafkaerr.ListGroups(ctx, client, kmsg.NewPtrListGroupsRequest())
	if resp == nil {
		return nil, err
	}
	groups := make(map[string]kmsg.ListGroupsResponseGroup, len(resp.Groups))
	for _, g := range resp.Groups {
		groups[g.Group] = g
	}
	return groups, cmp.Or(err, kerr.ErrorForCode(resp.ErrorCode))
}

func hasMembers(g kmsg.ListGroupsResponseGroup) bool {
	return !slices.Contains([]string{"", "Empty", "Dead"}, g.GroupState)
}

// copyGroups copies the offsets of some groups.
func (r *offsetsRound) copyGroups(ctx context.Context, names []string) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	source := kadm.NewClient(r.Source).FetchManyOffsets(ctx, names...)
	var target kadm.FetchOffsetsResponses
	known := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return r.target[name].Group == "" })
	if len(known) > 0 {
		target = kadm.NewClient(r.Target).FetchManyOffsets(ctx, known...)
	}
	var changes []*kmsg.OffsetCommitRequest
	for _, name := range names {
		fetched, answered := source[name]
		err := cmp.Or(atSource(fetched.Err), atSource(fetched.Fetched.Error()), atTarget(target[name].Err))
		if !answered {
			err = atSource(errNoAnswer)
		}
		if err != nil && !errors.Is(fetched.Err, kerr.GroupIDNotFound) { // else it was deleted just now
			r.fail(fmt.Errorf("group %s: %w", name, err))
			continue
		}
		r.compare(name, fetched.Fetched, target[name].Fetched)
		if req := r.plan(name, fetched.Fetched, target[name].Fetched); len(req.Topics) > 0 {
			changes = append(changes, req)
		}
	}
	if len(changes) > 0 && r.mode != observing {
		r.fail(r.commitAll(ctx, changes))
	}
}

// commitAll first looks for topics that were promoted since the last refresh, because their offsets now
// belong to the target's clients. It returns the first error.
func (r *offsetsRound) commitAll(ctx context.Context, changes []*kmsg.OffsetCommitRequest) error {
	fresh, err := readView(ctx, r.Target, r.Topics)
	if err != nil {
		return atTarget(err)
	}
	var commits errgroup.Group
	commits.SetLimit(commitsAtOnce)
	for _, req := range changes {
		req.Topics = slices.DeleteFunc(req.Topics, func(rt kmsg.OffsetCommitRequestTopic) bool {
			return (&topic{target: fresh.topics[rt.Topic]}).isPromoted()
		})
		if len(req.Topics) > 0 {
			commits.Go(func() error { return commit(ctx, r.Target, req) })
		}
	}
	return commits.Wait()
}

// inMirrors yields the offsets that a group has in the mirrors, with the state of their partitions.
func (r *offsetsRound) inMirrors(offsets kadm.OffsetResponses) iter.Seq2[kadm.OffsetResponse, known] {
	return func(yield func(kadm.OffsetResponse, known) bool) {
		for _, o := range offsets.Sorted() {
			t := r.mirrors[o.Topic]
			if t != nil && o.At >= 0 && o.Partition >= 0 && int(o.Partition) < len(t.progress) &&
				!yield(o, t.progress[o.Partition].read()) {
				return
			}
		}
	}
}

// counterpart returns the other cluster's offset in the same partition. It is -1 if there is none.
func counterpart(o kadm.OffsetResponse, other kadm.OffsetResponses) kadm.Offset {
	if found, ok := other.Lookup(o.Topic, o.Partition); ok {
		return found.Offset
	}
	return kadm.Offset{At: -1, LeaderEpoch: -1}
}

// isOwn says whether a client of the target has committed an offset there. A group that has had members
// has a protocol type, and most clients commit a leader epoch.
func (r *offsetsRound) isOwn(group string, o kadm.Offset) bool {
	return r.target[group].ProtocolType != "" || o.LeaderEpoch >= 0
}

// digestSeed serves only to compare digests within this process.
var digestSeed = maphash.MakeSeed()

// compare adds a group to the result, and names the differences that no commit removes.
func (r *offsetsRound) compare(name string, source, target kadm.OffsetResponses) {
	var beyond, ahead bool
	for o, k := range r.inMirrors(source) {
		r.result.digests[name] += maphash.Comparable(digestSeed, o.Offset)
		beyond = beyond || o.At > k.source.end
	}
	var dropped []string
	for o := range r.inMirrors(target) {
		if at := counterpart(o, source).At; r.isOwn(name, o.Offset) {
			ahead = ahead || o.At > at
		} else if at < 0 {
			dropped = append(dropped, o.Topic)
		}
	}
	if len(dropped) > 0 {
		r.tell("group %s keeps offsets in the target that the source does not have, in: %s",
			name, Some(slices.Compact(dropped)))
	}
	if ahead && !hasMembers(r.target[name]) {
		r.result.ahead = append(r.result.ahead, name)
		if r.mode == copying {
			r.tell("group %s has read further in the target than at the source, and is not moved back", name)
		}
	}
	if _, reads := r.result.digests[name]; reads && hasMembers(r.source[name]) {
		r.result.active = append(r.result.active, name)
	}
	if beyond {
		r.result.beyond = append(r.result.beyond, name)
	}
}

// plan returns the commit that brings a group up to date. It may have no topics.
func (r *offsetsRound) plan(name string, source, target kadm.OffsetResponses) *kmsg.OffsetCommitRequest {
	req := newCommit(name)
	for o, k := range r.inMirrors(source) {
		has := counterpart(o, target)
		own := r.isOwn(name, has)
		at, ok := copiedOffset(o.At, has.At, own, k)
		differs := at != has.At || o.Metadata != has.Metadata && !own
		switch {
		case ok && differs && hasMembers(r.target[name]):
			r.fail(fmt.Errorf(
				"group %s has read further at the source, but has members in the target: stop them", name))
			return newCommit(name)
		case ok && (differs || r.renew && !own && !hasMembers(r.target[name])):
			if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != o.Topic {
				req.Topics = append(req.Topics,
					kmsg.OffsetCommitRequestTopic{Topic: o.Topic, TopicID: r.mirrors[o.Topic].target.id})
			}
			rt := &req.Topics[len(req.Topics)-1]
			rt.Partitions = append(rt.Partitions, newOffset(o.Partition, at, o.Metadata))
		}
	}
	return req
}

// copiedOffset returns the offset that a group should have in the target. source and target are its
// present ones; own says that a client of the target has committed the latter. ok is false if the offset
// must stay.
func copiedOffset(source, target int64, own bool, copied known) (at int64, ok bool) {
	switch {
	case !copied.takesOffsets():
		return 0, false
	case source > copied.end:
		// Beyond the end, a consumer would fall back on auto.offset.reset. Another command may know a
		// later end, so this offset moves no group back.
		return copied.end, copied.end >= target
	}
	return source, !own || source > target
}

func newCommit(group string) *kmsg.OffsetCommitRequest {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Generation = group, -1
	return req
}

// newOffset returns an offset without a leader epoch. The source's epochs mean nothing in the target, and
// a client that has seen a higher one takes all metadata for stale.
func newOffset(partition int32, at int64, metadata string) kmsg.OffsetCommitRequestTopicPartition {
	o := kmsg.NewOffsetCommitRequestTopicPartition()
	o.Partition, o.Offset, o.LeaderEpoch, o.Metadata = partition, at, -1, &metadata
	return o
}

func commit(ctx context.Context, target *kgo.Client, req *kmsg.OffsetCommitRequest) error {
	resp, err := req.RequestWith(ctx, target)
	if err == nil {
		for _, st := range resp.Topics {
			for _, sp := range st.Partitions {
				err = cmp.Or(err, kerr.ErrorForCode(sp.ErrorCode))
			}
		}
	}
	if errors.Is(err, kerr.UnknownMemberID) {
		err = errors.New("it has just got members") // the next round leaves it alone
	}
	if err != nil {
		return fmt.Errorf("group %s: %w", req.Group, atTarget(err))
	}
	return nil
}
