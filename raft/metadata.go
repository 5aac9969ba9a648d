package raft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	hraft "github.com/hashicorp/raft"

	"balsa/raft/internal/boltfile"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/metastore"
)

// MetadataGroup is the id of the cluster-metadata group.
var MetadataGroup = GroupID{}

// MetadataFile is the name of the metadata group's log in its directory.
const MetadataFile = metastore.File

// Metadata is the replica of the cluster-metadata group.
type Metadata struct {
	*Group
	store     *metastore.Store
	machine   *metadataState
	trimmer   *trimmer
	scrubbing sync.WaitGroup // the goroutine of the scrubs; it ends with the group
}

// OpenMetadata starts the node's replica of the cluster-metadata group. The group is small, so it
// uses the library's own means: a log in raft-boltdb and whole snapshots in files. dir must exist.
//
// members is the initial membership, the same on every node. The first MetadataVoters of them vote,
// the others are learners. A node that is given no members and has no data of the group joins it.
//
// A replica whose files are damaged joins too, and so does an empty one in a directory that has been in
// use. Its files stay unchanged until a leader has admitted it, see Metadata.Rebuilding.
//
// Call it before Open, because it decides whether the data directory is a member of the cluster.
func (h *Host) OpenMetadata(dir string, members []NodeID, machine MetadataMachine) (*Metadata, error) {
	g := h.newGroup(MetadataGroup, machine)
	m := &Metadata{
		Group: g, store: metastore.New(dir, machine.Verify, g.logger), trimmer: &trimmer{group: g},
		machine: newMetadataState(machine, func() { g.trans.committed.wake() }),
	}
	g.fsm, g.joiner.store = m.machine, m.store
	err := g.joiner.load(h.stable.Group(MetadataGroup.key()))
	if err == nil {
		err = m.start(members)
	}
	if err != nil {
		return nil, errors.Join(cmp.Or(m.Err(), err), m.store.Abandon())
	}
	m.scrubbing.Go(func() { keepScrubbing(g.trans.ctx, m.scrub) })
	return m, nil
}

func (m *Metadata) start(members []NodeID) error {
	h := m.host
	err := m.openStore(members)
	state := directory.Member
	if m.Joining() {
		state = directory.Joining
	}
	if errors.Is(err, boltfile.ErrDamaged) {
		// No mark is stored: with good files the next start is that of a full member.
		m.store.BeginRebuild(err)
		m.joiner.joining.Store(true)
	} else if err != nil {
		return fmt.Errorf("open the metadata: %w", err)
	}
	if err := h.directory.Advance(state); err != nil {
		return err
	}
	m.trimmer.bytes.Store(m.store.DataBytes())
	return h.startGroup(m.Group, h.timing.config(true), &metadataLog{m.store, m.Group, m.trimmer}, m.store, m.store)
}

// openStore opens the replica's files, or creates them. It returns boltfile.ErrDamaged, and changes nothing, if
// the replica may have forgotten something.
func (m *Metadata) openStore(members []NodeID) error {
	stored, err := m.store.Read(m.host.cluster(), m.machine.machine.ClusterOf)
	if err == nil {
		err = m.checkStop(stored.Last())
	}
	switch {
	case err != nil:
		return err
	case !stored.IsBlank() || m.Joining():
		return m.store.Load(stored)
	case m.host.used || m.host.directory.Roster().State == directory.Member:
		return m.store.DescribeBlank(stored)
	case len(members) == 0:
		if err := m.joiner.begin(); err != nil {
			return err
		}
		return m.store.Load(stored)
	}
	return m.store.Bootstrap(metadataConfiguration(members))
}

// scrub verifies the files. A leader that cannot repair them asks another voter to take over.
func (m *Metadata) scrub() int64 {
	n := m.store.Scrub()
	if m.store.Damage() != nil {
		m.appendRefused()
	}
	return n
}

// Rebuilding returns the damage that OpenMetadata has found, until the replica is rebuilt. That needs a leader
// with a majority of the other voters, whose Reconcile admits the replica, or Force on another node.
func (m *Metadata) Rebuilding() error { return m.store.Rebuilding() }

// Damage returns an error while the metadata's files or the term store are known to be damaged.
func (m *Metadata) Damage() error { return errors.Join(m.store.Damage(), m.host.stable.Damage()) }

// Halted returns a channel that is closed when the state machine has met an entry or a snapshot of a later
// release. It applies nothing more, so the caller should stop the node. Err has the reason.
func (m *Metadata) Halted() <-chan struct{} { return m.machine.halted }

// Err returns the reason for Halted, or nil.
func (m *Metadata) Err() error { return m.machine.err() }

// DropMetadata deletes the log and the snapshots in a directory of OpenMetadata, and leaves an empty log.
func DropMetadata(dir string) error { return metastore.Drop(dir) }

// MetadataVoters is the number of brokers that vote on the metadata. Five can lose two.
const MetadataVoters = 5

func metadataConfiguration(members []NodeID) hraft.Configuration {
	c := voterConfiguration(members[:min(len(members), MetadataVoters)])
	for _, n := range members[len(c.Servers):] {
		c.Servers = append(c.Servers, server(n, hraft.Nonvoter))
	}
	return c
}

// Close stops the replica and closes its log.
func (m *Metadata) Close() error {
	err := m.Group.Close()
	m.trimmer.running.Wait()
	m.scrubbing.Wait()
	return errors.Join(err, m.store.Close())
}

// checkAppend refuses damaged entries of the metadata. Frames have no checksum of their own.
func (g *Group) checkAppend(from NodeID, req *hraft.AppendEntriesRequest) error {
	if g.id != MetadataGroup {
		return nil
	}
	return g.refuseMetadata(from, g.joiner.store.CheckAppend(req))
}

// checkInstall is checkAppend for a snapshot.
func (h *Host) checkInstall(ctx context.Context, from NodeID, r *snapshotRequest) error {
	if r.group != MetadataGroup {
		return nil
	}
	g, err := h.awaitGroup(ctx, r.group, openGrace)
	if err != nil {
		return err
	}
	return g.refuseMetadata(from, g.joiner.store.CheckSnapshot(&r.install, r.snapshot))
}

// refuseMetadata logs the error of a check, which may be nil, and returns the one for the sender.
func (g *Group) refuseMetadata(from NodeID, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, metastore.ErrLaterRelease) {
		g.logger.Error("refused metadata from the controller", "peer", from, "err", err)
		return err
	}
	g.logger.Error("refused damaged metadata from the controller; stop that node, so that another takes over",
		"peer", from, "err", err)
	return fmt.Errorf("the metadata of node %d is damaged: %w", from, err)
}
