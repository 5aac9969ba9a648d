package membership

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/metadata"
)

// metadataInterval is how often the leader of the metadata group checks the group's members.
const metadataInterval = time.Second

// metadataMembers adapts the members of the metadata group to the brokers of the cluster. A new
// broker becomes a learner, and then a voter if there are too few. An unregistered broker is
// removed.
type metadataMembers struct {
	node   raft.NodeID
	group  *raft.Group
	image  func() *metadata.Image
	recent func() []raft.NodeID // brokers that ask to join
	first  []raft.NodeID        // the initial brokers
	alive  func(raft.NodeID) bool
	logger *slog.Logger
}

func (m *metadataMembers) run(ctx context.Context) {
	timers.Every(ctx, metadataInterval, func() {
		if l := m.group.Leadership(); l.Leader == m.node && l.Ready {
			m.reconcile(ctx)
		}
	})
}

// reconcile changes the membership step by step until it is right or has to wait.
func (m *metadataMembers) reconcile(ctx context.Context) {
	for ctx.Err() == nil {
		members, recent := m.group.Members(), m.recent()
		target := metadataTarget(members, m.image(), recent, m.first, m.alive)
		if len(recent) == 0 && fits(members, target) {
			return
		}
		within, cancel := context.WithTimeout(ctx, stepTimeout)
		r, err := m.group.Reconcile(within, target)
		cancel()
		switch {
		case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrClosed):
			return
		case err != nil:
			m.logger.Warn("cannot change the members of the metadata group", "err", err)
			return
		case r.Waiting != "":
			m.logger.Debug("a change of the metadata group's members has to wait", "for", r.Waiting)
			return
		case r.Done:
			return
		}
	}
}

func fits(members []raft.Member, t raft.Target) bool {
	for _, m := range members {
		if m.Voter != slices.Contains(t.Voters, m.Node) || !m.Voter && !slices.Contains(t.Learners, m.Node) {
			return false
		}
	}
	return len(members) == len(t.Voters)+len(t.Learners)
}

// metadataTarget returns the desired members of the metadata group. All brokers are members, and
// voters remain voters. The number of voters should be odd, at most MetadataVoters, and at most the
// number of brokers. If there are too few voters, live learners become voters, lowest ids first.
func metadataTarget(
	members []raft.Member, image *metadata.Image, recent, initial []raft.NodeID, alive func(raft.NodeID) bool,
) raft.Target {
	all := slices.Clone(recent)
	for id := range image.Brokers {
		all = append(all, id)
	}
	var voters, learners []raft.NodeID
	for _, m := range members {
		_, registered := image.Brokers[m.Node]
		switch {
		case image.Unregistered[m.Node] && !slices.Contains(recent, m.Node):
			continue
		case m.Voter:
			voters = append(voters, m.Node)
		case registered && alive(m.Node):
			learners = append(learners, m.Node)
		case !registered && !slices.Contains(initial, m.Node):
			continue // it asked to join, but has stopped asking
		}
		all = append(all, m.Node)
	}
	slices.Sort(all)
	all = slices.Compact(all)
	want := min(len(all), raft.MetadataVoters, len(voters)+len(learners))
	want -= 1 - want%2 // an even number of voters survives no more failures than one less
	slices.Sort(learners)
	for _, n := range learners {
		if len(voters) < want {
			voters = append(voters, n)
		}
	}
	t := raft.Target{Voters: voters, Majority: true}
	for _, n := range all {
		if !slices.Contains(voters, n) {
			t.Learners = append(t.Learners, n)
		}
	}
	return t
}
