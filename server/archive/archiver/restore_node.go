package archiver

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"balsa/log"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/server/config"
	"balsa/server/coordinator"
	"balsa/server/coordinator/verdict"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// NodeRestore is the restore of one node of a new cluster. All nodes compute the same metadata and
// the same logs from the backup, without talking to each other.
type NodeRestore struct {
	// Image is the metadata of the new cluster.
	Image *metadata.Image
	Nodes []raft.NodeID

	place    RestoreSite
	plan     *backup.Plan
	settings *config.Config
	resolver *metadata.Resolver
	agreed   *metadata.Image // Image, once all nodes have started with these settings
	archive  uint32          // identifies the new cluster's archive
	expiry   *backup.Expiry  // of all partitions, so that all nodes refuse alike; may be nil
	logs     *restoredLogs   // set by WriteLogs
}

// PlanNodeRestore plans the restore of the node with these settings. It writes nothing.
func PlanNodeRestore(
	ctx context.Context, at RestoreSite, plan *backup.Plan, settings *config.Config, q *backup.Request,
) (*NodeRestore, error) {
	n := &NodeRestore{place: at, plan: plan, settings: settings, resolver: metadata.NewResolver(settings)}
	if len(plan.Losses) > 0 && !at.Partial {
		return nil, plan.Refusal(ctx)
	}
	for _, id := range settings.Brokers() {
		n.Nodes = append(n.Nodes, raft.NodeID(id))
	}
	wanted := map[metadata.TopicID]bool{}
	for _, g := range plan.Groups {
		wanted[g.Topic.ID] = true
	}
	n.Image = restoredImage(
		plan.Image, func(t *metadata.Topic) bool { return wanted[t.ID] }, n.Nodes, at.Archive != nil,
	)
	n.agreed = n.resolver.Agreed(n.Image)
	for _, name := range q.KeepExpired {
		t := n.Image.Topic(name)
		if t == nil || t.Internal() {
			return nil, fmt.Errorf("--keep-expired: %w of a topic %q in this restore", backup.ErrNoBackup, name)
		}
		configs := map[string]string{}
		maps.Copy(configs, t.Configs)
		backup.KeepAll(configs, n.limits(t))
		t.Configs = configs
	}
	err := n.identify(ctx, q.KeepExpired)
	if err == nil && !q.DropExpired {
		n.expiry, err = backup.NewExpiry(plan, n.limits, time.Now())
	}
	if err != nil {
		return nil, err
	}
	return n, n.checkArchive(ctx)
}

// limits returns those of a topic in the new cluster.
func (n *NodeRestore) limits(old *metadata.Topic) backup.Limits {
	config := n.resolver.TopicConfig(n.agreed, n.Image.TopicByID(old.ID))
	return backup.LimitsOf(&config, old.Configs)
}

// identify derives the cluster's id from everything that its logs depend on. Nodes that were
// restored differently then refuse each other, instead of taking their logs for equal.
func (n *NodeRestore) identify(ctx context.Context, keepExpired []string) error {
	digest, err := n.plan.Digest(ctx)
	sum := sha256.New()
	fmt.Fprintln(sum, digest, n.plan.Point, n.Nodes, n.place.Archive != nil)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(keepExpired))) {
		fmt.Fprintln(sum, name)
	}
	tiered := n.plan.WereTiered()
	for _, g := range n.plan.Groups { // the settings count only where they decide about a segment
		config := n.resolver.TopicConfig(n.Image, n.Image.TopicByID(g.ID.Topic))
		fmt.Fprintln(sum, g.ID, n.place.Archive != nil && len(g.Catalog.Segments) > 0 &&
			backup.IsTiered(&config, tiered[g.ID.Topic]))
	}
	id := sum.Sum(nil)
	id[0] &= 0x7f // the id's text must not begin with a dash
	n.Image.ClusterID, n.archive = metadata.TopicID(id).String(), binary.BigEndian.Uint32(id[len(metadata.TopicID{}):])
	return err
}

// SharesArchive reports whether the new cluster has an archive and several nodes. Its restores then
// agree through a lease.Origin.
func (n *NodeRestore) SharesArchive() bool { return n.place.Archive != nil && len(n.Nodes) > 1 }

// checkArchive returns an error if the new cluster's archive is out of reach or another cluster's, or
// if this node may have run with it.
func (n *NodeRestore) checkArchive(ctx context.Context) error {
	if n.place.Archive == nil {
		return nil
	}
	archive := backup.RetryingOpened(n.place.Archive)
	origin, err := lease.ReadOrigin(ctx, archive)
	if err == nil {
		err = n.checkOrigin(origin)
	}
	if err != nil {
		return err
	}
	switch c, err := lease.ReadClaim(ctx, archive); {
	case errors.Is(err, store.ErrNotFound):
	case err != nil:
		return err
	case c.Cluster != n.Image.ClusterID:
		return n.otherCluster(c.Cluster, "its time as --at")
	}
	ran, err := lease.MayHaveRun(ctx, archive, n.settings.NodeID)
	if ran && err == nil {
		return fmt.Errorf("%w: node %d has already run with %s, or may have. If its cluster still runs, start it "+
			"empty, with --join. If the cluster is lost, restore from that archive. For another restore of this "+
			"backup, choose an empty place", store.ErrSettings, n.settings.NodeID, archive.Location)
	}
	return err
}

// checkOrigin returns an error if another restore has begun the archive. origin may be nil.
func (n *NodeRestore) checkOrigin(origin *lease.Origin) error {
	if origin == nil || origin.Cluster == n.Image.ClusterID {
		return nil
	}
	return n.otherCluster(origin.Cluster, "--at "+backup.FormatTime(origin.Point))
}

func (n *NodeRestore) otherCluster(id, at string) error {
	return fmt.Errorf("%w: %s is the archive of cluster %s, and this restore makes cluster %s. If that is another "+
		"node's restore, use its flags, its settings and %s. Otherwise choose an empty place",
		store.ErrSettings, n.place.Archive.Location, id, n.Image.ClusterID, at)
}

// claimArchive makes the archive that of the new cluster. It comes late, so that a restore that
// fails can be repeated with other flags.
func (n *NodeRestore) claimArchive(ctx context.Context) error {
	if n.place.Archive == nil {
		return nil
	}
	archive := backup.RetryingOpened(n.place.Archive)
	return backup.Retry(ctx, func() error { // for the writes
		if n.SharesArchive() {
			wanted := lease.Origin{
				Cluster: n.Image.ClusterID, Point: n.plan.Point,
				Nodes: n.settings.Brokers(), Spare: spareNodes(n.Image),
			}
			origin, err := lease.TakeOrigin(ctx, archive, wanted, catalog.Root, backup.Root)
			if err = cmp.Or(err, n.checkOrigin(origin)); err != nil {
				return err
			}
		}
		_, err := lease.TakeClaim(ctx, archive, lease.NewClaim(archive, n.Image.ClusterID, n.archive),
			catalog.Root, backup.Root)
		return err
	})
}

// spareNodes returns lease.Origin.Spare.
func spareNodes(image *metadata.Image) int {
	fewest := metadata.CoordinatorReplicas
	for _, t := range image.Topics() {
		for _, p := range t.Partitions {
			fewest = min(fewest, len(p.Replicas))
		}
	}
	return (fewest - 1) / 2
}

// WriteLogs writes the node's replicas and its term store to its data directory.
func (n *NodeRestore) WriteLogs(ctx context.Context) error {
	logs := newRestoredLogs(n.place, n.plan, path.Join(n.settings.DataDir, partition.LogsDir))
	defer logs.close()
	n.logs, logs.expiry = logs, n.expiry
	shards, err := n.begin(logs)
	if err != nil {
		return err
	}
	// Each node replays all shards and reads the markers of all partitions, so that all come to
	// the same outcomes.
	if err := logs.replay(ctx, shards); err != nil {
		return err
	}
	if err := n.claimArchive(ctx); err != nil {
		return err
	}
	judges := coordinator.Judges(shards)
	if err := logs.finish(ctx, judges); err != nil {
		return err
	}
	epochs, end := map[raft.GroupID]log.Epoch{}, n.ends()
	for _, g := range n.plan.Groups {
		voters, held := n.voters(g.ID)
		switch last := g.End(); {
		case held && g.Topic.Internal():
			epochs[g.ID] = last.Epoch + epochMargin
			last.Epoch = epochs[g.ID]
			if err := writeShard(logs, g.ID, last, voters, shards[g.ID.Partition].Finish(judges(g.ID), end)); err != nil {
				return err
			}
		case held && g.Snapshot != nil:
			epochs[g.ID] = last.Epoch
		}
	}
	return errors.Join(n.place.FS.SyncDir(logs.dir), raft.SeedTerms(n.settings.DataDir, epochs))
}

// begin creates the logs of this node's partitions, and returns the states of all shards.
func (n *NodeRestore) begin(logs *restoredLogs) (shards []*coordinator.Rebuild, err error) {
	for _, g := range n.plan.Groups {
		if g.Topic.Internal() {
			var shard *coordinator.Rebuild
			shard, err = coordinator.NewRebuild(g.State)
			shards = append(shards, shard)
		} else if voters, held := n.voters(g.ID); held {
			logs.add(g, g.ID, voters, n.resolver.TopicConfig(n.Image, n.Image.TopicByID(g.ID.Topic)))
		}
		if err != nil {
			return nil, fmt.Errorf("restore %s: %w", g.Name(), err)
		}
	}
	return shards, nil
}

func (n *NodeRestore) voters(id raft.GroupID) (voters []raft.NodeID, held bool) {
	p, _ := n.Image.Partition(id.Topic, id.Partition)
	return p.Replicas, slices.Contains(p.Replicas, raft.NodeID(n.settings.NodeID))
}

// ends returns the ends of the restored partitions. Other topics end at 0, and their offsets are
// deleted when the cluster runs.
func (n *NodeRestore) ends() verdict.End {
	ends := make(map[raft.GroupID]backup.End, len(n.plan.Groups))
	for _, g := range n.plan.Groups {
		ends[g.ID] = g.End()
	}
	return func(topic [16]byte, partition int32) (log.Offset, log.Epoch) {
		end := ends[raft.GroupID{Topic: topic, Partition: partition}]
		return end.Next, end.Epoch
	}
}

// writeShard writes a log that has a state and no entries.
func writeShard(logs *restoredLogs, id raft.GroupID, last backup.End, voters []raft.NodeID, state []byte) error {
	plog, _, err := log.Open(path.Join(logs.dir, id.String()), logs.options)
	if err != nil {
		return err
	}
	if err = plog.Reset(max(last.Index, 1)+1, last.Next, last.Epoch, nil); err == nil {
		err = raft.Seed(plog, voters, state)
	}
	return errors.Join(err, plog.Close())
}
