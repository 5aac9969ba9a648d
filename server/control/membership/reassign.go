package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft"
	"balsa/server/metadata"
)

const (
	// reassignInterval is how often a broker compares the members of the groups that it leads with
	// the metadata.
	reassignInterval = 500 * time.Millisecond
	// reassignConcurrency bounds how many groups of one leader move data at once, so that clients
	// keep most of the disk and network bandwidth.
	reassignConcurrency = 4
	// reassignPoll is how often a move checks the progress of its new replica.
	reassignPoll = 100 * time.Millisecond
	// stepTimeout bounds one step of a move. After a timeout the step may still take effect; the
	// next check finds out.
	stepTimeout = 15 * time.Second
	// reassignPause is the time until the next attempt if a move has to wait, for example for a
	// node that is down.
	reassignPause = 2 * time.Second
	// reassignReport is how often a waiting move logs the reason.
	reassignReport = 30 * time.Second
)

// reassigner adapts the members of the Raft groups that this node leads to the metadata. It carries
// out reassignments (KIP-455), and rebuilds replicas that were lost or set aside. Its state is in
// the groups and the metadata, so another leader continues where one stopped.
//
// A reassignment has these steps:
//  1. metadata.Decider adds the new replicas to the metadata, where the old ones stay. On the new
//     brokers, partition.Manager.Sync opens empty replicas.
//  2. On the partition's leader, move changes the members of the Raft group with
//     raft.Group.Reconcile.
//  3. The leader reports this with AlterPartition, see endReassignment. The Decider removes the old
//     replicas from the metadata, and Manager.Sync deletes them on their brokers.
//
// A cancellation is a reassignment back to the original replicas, and has the same steps.
type reassigner struct {
	node       raft.NodeID
	groups     func() []*raft.Group
	group      func(raft.GroupID) *raft.Group // nil if it is not open
	image      func() *metadata.Image
	outages    outages
	unreadable func() map[raft.GroupID]bool // raft.Host.WithUnreadable
	// tell sends a request to the controller; it is Controller.Do.
	tell     func(context.Context, kmsg.Request) (kmsg.Response, error)
	logger   *slog.Logger
	reported throttle.LogLines[raft.GroupID] // the groups that wait

	// The image and the version of outages when run last looked for changes. Only run uses them.
	seenImage   *metadata.Image
	seenOutages uint64

	mu     sync.Mutex                // guards the fields below
	due    map[raft.GroupID]struct{} // groups that may have work: something about them changed
	moving map[raft.GroupID]bool
	resume map[raft.GroupID]time.Time // time of the next attempt for a group that waits
}

func newReassigner(node raft.NodeID, logger *slog.Logger) *reassigner {
	return &reassigner{
		node:      node,
		logger:    logger,
		seenImage: metadata.NewImage(),
		due:       map[raft.GroupID]struct{}{},
		moving:    map[raft.GroupID]bool{},
		resume:    map[raft.GroupID]time.Time{},
	}
}

// run moves groups until ctx ends.
func (r *reassigner) run(ctx context.Context) {
	slots := make(chan struct{}, reassignConcurrency)
	var wg sync.WaitGroup
	defer wg.Wait()
	timers.Every(ctx, reassignInterval, func() {
		for _, g := range r.withWork() {
			if !r.tryStart(g.ID()) {
				continue
			}
			select {
			case slots <- struct{}{}:
			default:
				r.release(g.ID())
				continue // no slot is free; a later round tries this group again
			}
			wg.Go(func() {
				defer func() { <-slots }()
				defer r.release(g.ID())
				r.move(ctx, g)
			})
		}
	})
}

// leadershipChanged notes that a group of this node has another leader. It does not block.
func (r *reassigner) leadershipChanged(id raft.GroupID, l raft.Leadership) {
	if l.Leader != r.node || !l.Ready {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.due[id] = struct{}{}
}

// withWork returns the groups that this node has to move. It looks only at groups whose leader,
// placement or outages have changed, and at groups that still had work in the last round. So its
// cost does not depend on the number of partitions.
func (r *reassigner) withWork() []*raft.Group {
	image, outages, unreadable := r.image(), r.outages.OutagesVersion(), r.unreadable()
	r.mu.Lock()
	for id := range unreadable {
		r.due[id] = struct{}{}
	}
	for _, c := range metadata.ChangedTopics(r.seenImage, image) {
		if c.After == nil {
			continue
		}
		for n := range c.After.Partitions {
			r.due[raft.GroupID{Topic: c.After.ID, Partition: int32(n)}] = struct{}{}
		}
	}
	if outages != r.seenOutages {
		for _, g := range r.groups() {
			r.due[g.ID()] = struct{}{}
		}
	}
	r.seenImage, r.seenOutages = image, outages
	due := r.due
	r.due = map[raft.GroupID]struct{}{}
	r.mu.Unlock()

	var work []*raft.Group
	for id := range due {
		g := r.group(id)
		p, _ := image.Partition(id.Topic, id.Partition)
		switch {
		case g == nil && slices.Contains(p.Replicas, r.node):
			// The replica is about to open.
		case g != nil && r.hasWork(image, g), g != nil && unreadable[id] && g.Leadership().Leader == r.node:
			work = append(work, g)
		default:
			delete(due, id)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.Copy(due, r.due) // few have become due meanwhile, but thousands may be about to open
	r.due = due
	return work
}

func (r *reassigner) tryStart(id raft.GroupID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.moving[id] || time.Now().Before(r.resume[id]) {
		return false
	}
	delete(r.resume, id)
	r.moving[id] = true
	return true
}

func (r *reassigner) release(id raft.GroupID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.moving, id)
}

// hasWork reports whether this node leads g and has to move it: a reassignment is in progress, the
// members of g differ from the metadata, or one of them is out of service. It sends no requests.
func (r *reassigner) hasWork(image *metadata.Image, g *raft.Group) bool {
	l := g.Leadership()
	if l.Leader != r.node || !l.Ready {
		return false
	}
	p, ok := image.Partition(g.ID().Topic, g.ID().Partition)
	if !ok {
		return false
	}
	if p.Reassigning() {
		return true
	}
	members := g.Members()
	for _, m := range members {
		if !m.Voter || !slices.Contains(p.Replicas, m.Node) || r.outages.OutOfService(m.Node, g.ID()) {
			return true
		}
	}
	return len(members) != len(p.Replicas)
}

const (
	// openChecks is how many checks a move waits for a node to open its new replica.
	openChecks = 5
	// catchUpTimeout is how long a move keeps its slot while its new replicas make no progress,
	// for example because a disk is full. Progress shows only after a whole request, which may take
	// long: it has up to 256 MiB, and the link may be throttled.
	catchUpTimeout = 2 * time.Minute
)

// movingGroup is the part of raft.Group that a move uses.
type movingGroup interface {
	ID() raft.GroupID
	Leadership() raft.Leadership
	Progress() []raft.Progress
	Reconcile(context.Context, raft.Target) (raft.Reconciled, error)
}

// moveDeadline decides how long a move waits for its new replicas.
type moveDeadline struct {
	checks  int       // that may still find a replica neither in service nor catching up
	reached log.Index // sum of the learners' positions, at their best
	since   time.Time // when that last grew
}

// exhausted takes the result of another check, and reports whether the move should give up its
// slot.
func (p *moveDeadline) exhausted(seen raft.Reconciled, members []raft.Progress, now time.Time) bool {
	switch {
	case seen.Waiting == "": // the membership changed
		p.reached, p.since = 0, now
		return false
	case !seen.CatchingUp:
		p.checks--
		return p.checks < 0
	}
	var reached log.Index
	for _, m := range members {
		if !m.Voter {
			reached += m.Match
		}
	}
	if reached > p.reached || p.since.IsZero() {
		p.reached, p.since = reached, now
	}
	return now.Sub(p.since) > catchUpTimeout
}

// move changes the members step by step, until they are right or it has to wait for long. It looks
// up the replicas before each step, because the reassignment may be changed or canceled meanwhile.
func (r *reassigner) move(ctx context.Context, g movingGroup) {
	waits := moveDeadline{checks: openChecks}
	for ctx.Err() == nil {
		p, ok := r.image().Partition(g.ID().Topic, g.ID().Partition)
		if !ok {
			return // deleted
		}
		result, err := r.step(ctx, g, p)
		switch {
		case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrClosed), ctx.Err() != nil:
			return // the next leader continues
		case err != nil:
			r.postpone(g.ID(), err.Error())
			return
		case result.Done:
			return
		case waits.exhausted(result, g.Progress(), time.Now()):
			r.postpone(g.ID(), result.Waiting)
			return
		case result.Waiting != "":
			timers.Sleep(ctx, reassignPoll)
		}
	}
}

// step takes the next step of a move. Once the members are right, it ends the reassignment.
func (r *reassigner) step(ctx context.Context, g movingGroup, p metadata.Partition) (raft.Reconciled, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	result, err := g.Reconcile(ctx, raft.Target{Voters: p.Target()})
	if err != nil || !result.Done {
		return result, err
	}
	r.reported.Forget(g.ID())
	if p.Reassigning() {
		err = r.endReassignment(ctx, g, p)
	}
	return result, err
}

// postpone schedules the next attempt of a move that has to wait, and logs the reason at intervals.
func (r *reassigner) postpone(id raft.GroupID, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.resume[id] = time.Now().Add(reassignPause)
	if _, due := r.reported.Due(id, time.Now(), reassignReport); due {
		r.logger.Warn("a reassignment has to wait", "group", id, "reason", why)
	}
}

// endReassignment tells the controller that the group has the members that its reassignment asked
// for. Only then do the removed nodes delete their replicas.
func (r *reassigner) endReassignment(ctx context.Context, g movingGroup, p metadata.Partition) error {
	req := kmsg.NewPtrAlterPartitionRequest()
	// Version 2 has topic ids. Its broker epochs are not needed: Raft tells incarnations apart.
	req.Version = 2
	req.BrokerID, req.BrokerEpoch = int32(r.node), -1
	topic := kmsg.NewAlterPartitionRequestTopic()
	topic.TopicID = g.ID().Topic
	part := kmsg.NewAlterPartitionRequestTopicPartition()
	part.Partition, part.LeaderEpoch, part.PartitionEpoch = g.ID().Partition, int32(g.Leadership().Epoch), p.Epoch
	for _, n := range p.Target() {
		part.NewISR = append(part.NewISR, int32(n))
	}
	topic.Partitions = append(topic.Partitions, part)
	req.Topics = append(req.Topics, topic)
	resp, err := r.tell(ctx, req)
	if err != nil {
		return fmt.Errorf("end the reassignment: %w", err)
	}
	answer, ok := resp.(*kmsg.AlterPartitionResponse)
	if !ok || len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
		return fmt.Errorf("end the reassignment: answered with %T", resp)
	}
	switch err := kerr.ErrorForCode(answer.Topics[0].Partitions[0].ErrorCode); {
	case errors.Is(err, kerr.InvalidUpdateVersion):
		return nil // the reassignment was changed; the next check continues
	case err != nil:
		return fmt.Errorf("end the reassignment: %w", err)
	}
	r.logger.Info("reassignment done", "group", g.ID(), "replicas", p.Target(), "added", p.Adding, "removed", p.Removing)
	return nil
}

// outages has the replicas that are out of service. nodes.Table implements it.
type outages interface {
	OutOfService(node raft.NodeID, id raft.GroupID) bool
	OutagesVersion() uint64 // grows with each change
}
