package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/rules/recoveryplan"
	"balsa/raft"
	"balsa/server/metadata"
)

const (
	// A step that needs leaders is repeated for settleTimeout, because elections may be under way.
	settleTimeout = time.Minute
)

// serveCommand answers `balsa cluster recover`.
func (n *node) serveCommand(ctx context.Context, q recoveryplan.Request) (recoveryplan.Plan, error) {
	if !n.busy.CompareAndSwap(false, true) {
		return recoveryplan.Plan{}, errors.New("another recovery is under way at this node")
	}
	defer n.busy.Store(false)
	s, err := n.survey(ctx, q.Lost)
	if err == nil {
		err = s.checkLost(q.Lost)
	}
	if err != nil {
		return recoveryplan.Plan{}, err
	}
	p := s.plan(q.Empty)
	if !q.Execute {
		return p.Plan, nil
	}
	if len(p.Refused) > 0 { // Ask comes back when they have started again
		return p.Plan, n.orderRejoins(ctx, p)
	}
	if p.HasWork() {
		n.Logger.Warn("an operator recovers the cluster from a lost majority", "lost", s.silent)
		err = n.execute(ctx, p, q)
	}
	if err == nil { // also without work, in case an earlier recovery was interrupted here
		err = n.endTransactions(ctx, p)
	}
	if err != nil {
		return p.Plan, fmt.Errorf("the recovery has not finished, so run it again: %w", err)
	}
	p.Executed = true
	return p.Plan, nil
}

// execute revives the metadata, then the coordinator shards, and then the partitions. Only with the
// metadata do the nodes open their replicas. So it surveys those again, and corrects the plan.
func (n *node) execute(ctx context.Context, p *plan, q recoveryplan.Request) error {
	if _, err := n.callAll(ctx, p.nodes(), step{ShutOut: p.shutOut()}); err != nil {
		return err
	}
	version, err := n.changeMetadata(ctx, p)
	if err != nil {
		return err
	}
	if _, err := n.callAll(ctx, p.nodes(), step{Open: version}); err != nil {
		return err
	}
	s, err := n.survey(ctx, q.Lost)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(s.silent, func(id raft.NodeID) bool { return !slices.Contains(p.silent, id) }); i >= 0 {
		return fmt.Errorf("node %d has stopped answering", s.silent[i])
	}
	final := s.plan(q.Empty)
	p.Partitions, p.stranded = final.Partitions, final.stranded
	if _, err := n.callAll(ctx, s.nodes(), step{Clear: &revivals{Of: final.revivals}}); err != nil {
		return err
	}
	var shards, partitions []revival
	for _, r := range final.revivals {
		if isShard(r.Group) {
			shards = append(shards, r)
		} else {
			partitions = append(partitions, r)
		}
	}
	if _, err := n.callAll(ctx, s.nodes(), step{Revive: &revivals{final.term, shards}}); err != nil {
		return err
	}
	// Before the partitions take new records, any offset beyond their ends is one of a lost record.
	if p.Offsets, err = n.atLeaders(ctx, p, isShard, step{LimitOffsets: &revivals{Of: partitions}}); err != nil {
		return err
	}
	_, err = n.callAll(ctx, s.nodes(), step{Revive: &revivals{final.term, partitions}})
	return err
}

func isShard(id raft.GroupID) bool { return id.Topic == metadata.CoordinatorTopic }

// shutOut returns the order that refuses the directories of the lost nodes, and the earlier ones of the
// joiners. If the metadata has lost its majority, it also confirms those of the survivors: the lost nodes
// may have replaced them.
func (p *plan) shutOut() *shutOut {
	latest := p.reports[p.latest].Metadata
	order := &shutOut{p.Cluster, map[raft.NodeID]uint64{}, uint64(latest.LastEpoch), latest.LastIndex}
	if p.MetadataFrom != nil {
		order.Term, order.Index = p.term, 0
	}
	for _, id := range p.silent {
		order.Except[id] = 0
	}
	for id, r := range p.reports {
		if r.Directory.Joining || p.MetadataFrom != nil {
			order.Except[id] = r.Directory.ID
		}
	}
	return order
}

// changeMetadata commits the plan's change, by force if the metadata has no majority. It returns the
// version that has it.
func (n *node) changeMetadata(ctx context.Context, p *plan) (version uint64, err error) {
	c := &change{Lost: p.silent, Revivals: p.revivals}
	for _, r := range p.reports {
		c.Timeline = max(c.Timeline, r.Timeline)
	}
	if p.MetadataFrom != nil {
		c.Term, c.Seen = p.term, &p.reports[p.latest].Metadata
		r, err := n.call(ctx, p.latest, step{Change: c})
		return r.Version, err
	}
	err = settle(ctx, func() error {
		results, err := n.callAll(ctx, p.nodes(), step{Change: c})
		for _, r := range results {
			version = max(version, r.Version)
		}
		if version == 0 {
			return cmp.Or(err, errors.New("the controller has not taken the change"))
		}
		return nil
	})
	return version, err
}

// endTransactions ends the open transactions that their coordinators will not end. It takes two passes,
// because the first can make a coordinator forget a producer.
func (n *node) endTransactions(ctx context.Context, p *plan) error {
	for range 2 {
		ended, err := n.atLeaders(ctx, p, func(raft.GroupID) bool { return true }, step{EndTransactions: p.nodes()})
		if p.Transactions += ended; err != nil {
			return err
		}
	}
	return nil
}

// atLeaders repeats a step until the leaders of all wanted groups have taken it. It returns the sum of the
// changes.
func (n *node) atLeaders(ctx context.Context, p *plan, wanted func(raft.GroupID) bool, s step) (changes int, _ error) {
	done := maps.Clone(p.stranded)
	err := settle(ctx, func() error {
		results, err := n.callAll(ctx, p.nodes(), s)
		for _, r := range results {
			changes += r.Changes
			for _, id := range r.Led {
				done[id] = true
			}
		}
		now := n.Machine.Image()
		for _, t := range p.image.Topics() {
			deleted := now.Version >= p.image.Version && now.TopicByID(t.ID) == nil
			for number := range t.Partitions {
				if id := (raft.GroupID{Topic: t.ID, Partition: int32(number)}); wanted(id) && !done[id] && !deleted {
					return cmp.Or(err, fmt.Errorf("%s-%d has no leader", t.Name, number))
				}
			}
		}
		return nil
	})
	return changes, err
}

// settle calls f until it succeeds, for at most settleTimeout. It returns the last error.
func settle(ctx context.Context, f func() error) (err error) {
	timers.FollowLeader(ctx, settleTimeout, func() bool { err = f(); return err != nil })
	return err
}
