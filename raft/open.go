package raft

import (
	"errors"
	"fmt"

	hraft "github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"balsa/log"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/library"
)

// GroupConfig says how to open a replica.
type GroupConfig struct {
	ID         GroupID
	Log        *log.Log
	Checkpoint log.Checkpoint // as log.Open returned it
	// Voters is the initial membership, the same on every node. The first is the preferred leader.
	// A membership that the group has saved takes precedence.
	Voters []NodeID
	// Joins is true if this node is not one of the group's founders. If the node has no data of the
	// group, the replica then starts without members and without a vote, until a leader admits it.
	// A group that was left with Host.Leave is always joined.
	Joins   bool
	Machine StateMachine
	// Appended is called after each append to this replica's log with the number of bytes of
	// records, which are not committed yet. Calls come in order and must not block. It may be nil.
	Appended func(bytes int64)
	// NeedPayload makes Entry.Payload the whole batch for data.
	NeedPayload bool
	// Disposable allows the group to delete entries as soon as the saved state of the state machine
	// covers them. Coordinators set it: they need only their state. Partitions do not: their log is
	// the data.
	Disposable bool
	// Seeded says that Seed has just made the log, so the node has no term of the group yet.
	Seeded bool
}

// Open starts a replica of a partition or of a coordinator shard.
//
// If the log is ephemeral, this node is the only member and leads at once. The state machine hears of
// that in CampaignIfLeaderless. Proposals are applied before they return, and only the caller's calls of
// Checkpoint delete segments.
func (h *Host) Open(c GroupConfig) (*Group, error) {
	if c.Log.Ephemeral() {
		return h.openEphemeral(c)
	}
	g := h.newGroup(c.ID, c.Machine)
	stable := h.stable.Group(c.ID.key())
	if err := g.joiner.load(stable); err != nil {
		return nil, fmt.Errorf("open raft group %s: %w", c.ID, err)
	}
	if err := checkOutdated(stable, c.Log); err != nil {
		return nil, fmt.Errorf("open raft group %s: %w", c.ID, err)
	}
	if c.Seeded && !stable.Used() {
		if err := stable.SetUint64(currentTerm, uint64(c.Log.LastEpoch())); err != nil {
			return nil, fmt.Errorf("open raft group %s: %w", c.ID, err)
		}
	}
	if c.Checkpoint.State == nil && !g.Joining() {
		if stable.Used() {
			return nil, fmt.Errorf("open raft group %s: %w", c.ID, ErrLostLog)
		}
		if c.Joins {
			if err := g.joiner.begin(); err != nil {
				return nil, fmt.Errorf("open raft group %s: %w", c.ID, err)
			}
		}
	}
	if g.Joining() {
		c.Voters = nil
	}
	store, err := g.prepare(c)
	if err != nil {
		return nil, fmt.Errorf("open raft group %s: %w", c.ID, err)
	}
	if c.Checkpoint.State == nil {
		// The membership must be durable before the first vote.
		if err := g.Checkpoint(); err != nil {
			return nil, fmt.Errorf("open raft group %s: %w", c.ID, err)
		}
	}
	g.checkpoint.opened(c.Checkpoint.Index, c.Log)
	return g, h.startGroup(g, h.timing.config(false), store, stable, g.snaps)
}

func (h *Host) newGroup(id GroupID, m machine) *Group {
	g := &Group{
		id: id, host: h, logger: h.logger.With("group", id), machine: m,
		inflight: semaphore.NewWeighted(inflightBytes), stopped: make(chan struct{}),
	}
	g.proposals.release, g.proposals.times = g.inflight.Release, &h.commits
	g.disk.withdrawn = &h.withdrawn
	g.leadership.Store(&Leadership{Leader: NoNode})
	return g
}

// prepare connects the group to its log and restores the saved position.
func (g *Group) prepare(c GroupConfig) (*entryStore, error) {
	g.plog, g.disposable = c.Log, c.Disposable
	start := position{config: voterConfiguration(c.Voters), configIndex: 1}
	if len(c.Voters) == 0 {
		start.configIndex = 0 // a joiner: the library then waits for a leader to tell it the members
	}
	if c.Checkpoint.State != nil {
		var err error
		if start, err = decodePosition(c.Checkpoint.State); err != nil {
			return nil, err
		}
	}
	store := &entryStore{
		plog: c.Log, disk: &g.disk, logger: g.logger, failed: g.appendFailed, space: g.host.space,
		leadsOthers: g.leadsOthers, parallel: newParallelSync(c.Log, &g.disk, g.appendFailed),
		memberChangeLost: g.memberChangeLost, handled: g.handled, appended: g.host.afterAppend(c.Appended),
	}
	g.state = &replicaState{plog: c.Log, store: store, machine: c.Machine, needPayload: c.NeedPayload, cut: cut{planned: &g.host.cutTime}}
	if err := g.state.restore(start); err != nil {
		return nil, err
	}
	start.machine = nil // the library does not restore it (NoSnapshotRestoreOnStart), and it may be large
	g.snaps = &snapshotStore{plog: c.Log, state: g.state, start: start, reset: g.resetTo}
	g.fsm, g.proposals.store = g.state, store
	store.removed, store.changing = g.correctLastEntry, g.checkMembersStored
	return store, nil
}

// afterAppend returns entryStore.appended for a replica. notify is GroupConfig.Appended.
func (h *Host) afterAppend(notify func(bytes int64)) func(bytes int64) {
	observe := h.quiet.observer()
	return func(bytes int64) {
		h.directory.NoteEntry(directory.Logs)
		observe(bytes) // also without records: the workers of a queue wait for such entries
		if bytes == 0 {
			return
		}
		h.budget.Foreground()
		if notify != nil {
			notify(bytes)
		}
	}
}

// handled returns the last committed entry that the library has processed; 0 before the library has
// started.
func (g *Group) handled() log.Index {
	if g.trans == nil {
		return 0
	}
	if r := g.trans.started.Load(); r != nil {
		return log.Index(r.AppliedIndex())
	}
	return 0
}

// startGroup starts the library and makes the group available to other nodes.
func (h *Host) startGroup(g *Group, conf *hraft.Config, logs hraft.LogStore, stable hraft.StableStore,
	snaps hraft.SnapshotStore,
) error {
	var store *entryStore
	if g.state != nil {
		store = g.state.store
	}
	g.trans = newGroupTransport(h, g.id, g.plog, store, &g.disk)
	if store != nil {
		store.storing, store.stored = g.trans.idle.storing, g.trans.stored.set
	}
	logs, snaps = brakedLogs{logs, &g.reads, &g.trans.brake}, brakedSnapshots{snaps, &g.trans.brake}
	g.votes, g.trans.logs = stable, logs
	conf.LocalID = hraft.ServerID(h.node.server())
	conf.Logger = library.NewLogger(g.logger)
	terms := termKeeper{stable, g.trans.ctx, g.logger}
	var last log.Epoch // stays 0 in the metadata group: its terms and log are in one file
	if g.plog != nil {
		last = g.plog.LastEpoch()
	}
	if err := terms.begin(last); err != nil {
		g.trans.cancel()
		return fmt.Errorf("start raft group %s: %w", g.id, err)
	}
	votes := votingGuard{ballotStore{terms, &g.ballot}, &g.joiner, h.directory}
	r, err := hraft.NewRaft(conf, g.fsm, logs, votes, snaps, g.trans)
	if err != nil {
		g.trans.cancel()
		return fmt.Errorf("start raft group %s: %w", g.id, err)
	}
	g.raft = r
	g.trans.started.Store(r)
	if g.snaps != nil {
		g.snaps.started.Store(true)
	}
	h.watch(g)
	if err := h.register(g); err != nil {
		return errors.Join(err, g.stopLibrary())
	}
	return nil
}
