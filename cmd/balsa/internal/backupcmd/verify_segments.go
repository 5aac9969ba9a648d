package backupcmd

import (
	"context"
	"errors"
	"slices"

	"balsa/cmd/balsa/internal/cli"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/server/archive/tier"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// archiveHeads is what the claim and the leases say about an archive.
type archiveHeads struct {
	backup  bool          // it has a backup, or should have one
	nodes   []raft.NodeID // that have taken a lease, and so keep an inventory
	missing []error
	unused  bool // a restore has written it, and no node has run with it
	empty   bool // it has no claim, no lease and no segment
}

// readHeads also checks that the store's key is the archive's.
func readHeads(ctx context.Context, s *store.Opened) (h archiveHeads, err error) {
	s = backup.RetryingOpened(s)
	_, lost, err := lease.ReadOrRecoverClaim(ctx, s)
	if lost || errors.Is(err, store.ErrNotFound) {
		s.Anchor("")
		h.missing = append(h.missing, errors.New("the store has lost "+lease.ClaimName))
	} else if err != nil {
		return h, err
	}
	leases, gone, err := lease.ReadAll(ctx, s)
	if err != nil {
		return h, err
	}
	for _, l := range leases {
		h.nodes = append(h.nodes, raft.NodeID(l.Node))
	}
	for _, node := range gone {
		h.nodes, h.missing = append(h.nodes, raft.NodeID(node)), append(h.missing,
			errors.New("the store has lost "+lease.Name(node)))
	}
	started, err := lease.HasStarted(ctx, s)
	if err != nil {
		return h, err
	}
	h.unused = !started && len(h.nodes) == 0
	top, err := s.List(ctx, "")
	h.backup = lease.BackupIsOn(leases) || slices.Contains(top, backup.Root+"/")
	h.empty = len(h.nodes) == 0 && !slices.Contains(top, lease.ClaimName) && !slices.Contains(top, catalog.Root+"/")
	return h, err
}

// checkSegments compares the segments with the inventories. It does not read those again that the
// backup's snapshots name.
func (v *verification) checkSegments(ctx context.Context, nodes []raft.NodeID) error {
	read := map[string]bool{}
	check := tier.InventoryCheck{
		Store: backup.Retrying(v.request.Source), Writers: nodes, Topics: v.request.Topics,
		Progress: v.request.Progress,
		Skip:     func(path string) bool { return v.Quick || read[path] },
	}
	if v.plan != nil {
		check.Backup = []tier.InventoryTopic{}
		for _, t := range v.plan.Image.SortedTopics() {
			check.Backup = append(check.Backup,
				tier.InventoryTopic{ID: t.ID, Name: t.Name, Partitions: int32(len(t.Partitions))})
		}
		for _, g := range v.plan.Groups {
			for i := range g.Catalog.Segments {
				read[v.plan.Stored(g, &g.Catalog.Segments[i]).Path()] = true
			}
		}
	}
	result, err := check.Run(ctx)
	if err != nil {
		return err
	}
	for _, loss := range result.Losses {
		if errors.Is(loss, tier.ErrNoInventory) {
			v.unneeded = append(v.unneeded, loss)
		} else {
			v.inSegments = append(v.inSegments, loss)
		}
	}
	v.Segments, v.Warnings = result.Segments, append(v.Warnings, result.Unproven...)
	if v.plan != nil { // the backup has the records of the segments that no snapshot names
		return nil
	}
	v.verifyResult.Topics, v.Partitions, v.unproven = result.Topics, result.Partitions, len(result.Unproven) > 0
	for _, name := range v.request.Topics {
		if v.plan == nil && result.Inventory && !slices.Contains(result.Known, name) { // a plan has them all
			return cli.Failf("`balsa topic list` shows the topics", "the archive knows no topic %q", name)
		}
	}
	return nil
}
