package director

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// momentTimeout is how long a step waits for its moment. Then it is taken without.
const momentTimeout = 8 * time.Second

// take carries out a step, and returns when it has ended.
func (d *Director) take(s plan.Step) {
	actor, release := int32(0), func() {}
	if s.When != "" {
		timeout := momentTimeout
		if s.When == plan.Sweep { // sweeps are rare
			timeout = d.Env.Plan.Duration - 5*time.Second
		}
		if actor, release = d.Cluster.Await(s.When, s.Topic, timeout); actor != 0 {
			d.Cover("step at", string(s.When))
		}
	}
	if s.Disturbs() {
		defer d.Disturb()()
	}
	random := rand.New(rand.NewPCG(s.Seed, 0)) //nolint:gosec // must be repeatable
	if !s.Kind.IsFault() {
		release()
		d.Cluster.Note("begins: %v", s)
		d.Env.Administer(history.Operator, func(c *work.Client) {
			if d.operate(c, s, random) {
				d.Cover("operation", string(s.Kind))
			}
		})
		d.Cluster.Note("has ended: %s", s.Kind)
		return
	}
	if s.Kind == plan.LoseDisk {
		if d.lostDisk.Store(true); d.leaving.Load() {
			release()
			d.Cluster.Note("is left out while a node leaves: %v", s)
			return
		}
	}
	nodes := d.targets(s, actor, random)
	defer d.stay(s, nodes)()
	d.Cluster.Note("begins at nodes %v: %v", nodes, s)
	heal := d.Cluster.Inflict(s, nodes)
	began := d.Env.History.Now()
	release()
	var inquiry sync.WaitGroup
	defer inquiry.Wait()
	inquiry.Go(func() { d.inquire(s, nodes) })
	if s.UntilFailover {
		d.measureOutage(s, began)
	} else if s.Round > 0 && len(nodes) > 0 {
		defer d.measureOutage(s, began)
	}
	time.Sleep(s.For)
	d.Cluster.Note("ends at nodes %v: %s", nodes, s.Kind)
	if heal() {
		d.Cover("fault", string(s.Kind))
		if s.Round > 0 {
			d.Cover("fault", s.KindAndTarget())
		}
	}
}

// partitionOf returns the partition of s.Topic that a step means.
func (d *Director) partitionOf(s plan.Step) int32 {
	i := slices.IndexFunc(d.Env.Plan.Work, func(w plan.Work) bool { return w.Topic == s.Topic })
	if i < 0 || s.Seed%4 != 0 { // steps that overlap mostly mean the same partition
		return 0
	}
	return int32(s.Seed / 4 % uint64(d.Env.Plan.Work[i].Partitions))
}

func (d *Director) nodeIDs() (ids []int32) {
	for _, n := range d.Cluster.Nodes() {
		ids = append(ids, n.ID)
	}
	return ids
}

// targets returns the nodes that a fault hits.
func (d *Director) targets(s plan.Step, actor int32, random *rand.Rand) []int32 {
	among := d.nodeIDs()
	switch replicas := d.Cluster.Replicas(s.Topic, d.partitionOf(s)); {
	case s.Target == plan.GroupCoordinator || s.Target == plan.TransactionCoordinator:
		if node := d.roleOf(s); node != 0 {
			return []int32{node}
		}
	case s.Target == plan.Client:
		return nil
	case s.Target == plan.AllNodes:
		return among
	case s.Target == plan.Numbered:
		return []int32{int32(s.Value)}
	case s.Target == plan.Actor && actor != 0:
		return []int32{actor}
	case s.Target == plan.LastReplica && len(replicas) > 0:
		return []int32{slices.Max(replicas)}
	case s.Target == plan.FirstReplica && len(replicas) > 0:
		return []int32{slices.Min(replicas)}
	case s.Target == plan.SecondReplica && len(replicas) > 1:
		return slices.Sorted(slices.Values(replicas))[1:2]
	case s.Target == plan.Follower && len(replicas) > 1:
		among = replicas[1:]
	case s.Target != plan.AnyNode && len(replicas) > 0:
		among = replicas[:1]
	}
	return []int32{among[random.IntN(len(among))]}
}
