package nodes

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/raft"
	"balsa/server/metadata"
)

// Links is what the heartbeats tell of a node at this moment. raft.Host implements it.
type Links interface {
	Node() raft.NodeID
	Alive(raft.NodeID) bool
	Accepts(raft.NodeID) bool
	Incarnation(raft.NodeID) uint64
	Refusal() error
}

// Metadata is this node's replica of the metadata group, a *raft.Metadata.
type Metadata interface {
	Voters() []raft.NodeID
	Leadership() raft.Leadership
}

// Table has a row for each node, this one included. It reads the links and the metadata anew for each
// verdict, because the death of a node and the end of an election must count at once.
type Table struct {
	self     raft.NodeID
	links    Links
	metadata Metadata
	image    func() *metadata.Image

	changing sync.Mutex // held while state is replaced
	state    atomic.Pointer[state]
}

// state is the content of a Table. It does not change once it is stored.
//
// Its durations grow by one tickInterval with each tick, whatever time has passed. So a pause of this
// process is never taken for the silence of another.
type state struct {
	rows   map[raft.NodeID]*row
	voters []raft.NodeID // of the metadata, at the last Reporter.Look

	noController time.Duration // for which this node has heard none
	isolated     time.Duration
	withdrawn    bool
	stranded     bool // at the last tick it heard no majority, and led no partition

	outages uint64 // the number of changes of any row's OutOfService
}

// row is what this node knows of one node.
type row struct {
	Report
	received time.Time // zero: never
	listed   version   // of the report that Replicas is from

	// clock is from the last answer. A call proves no time, because it may have waited in a socket.
	clock    time.Time // zero: the node does not tell
	answered time.Time // when it came; zero: never

	unheard time.Duration // for which its link has been silent
	absent  time.Duration // for which no node has heard it, as far as this one knows
	history history
}

// history has the recent failures of a node, as this process has seen them.
type history struct {
	wellSince time.Time // zero while the node is down or its disk is unhealthy
	downSince time.Time // zero while it is up
	seen      bool      // it was up at some time
	failures  int
}

// NewTable returns a Table without reports. A Reporter fills it.
func NewTable(links Links, metadata Metadata, image func() *metadata.Image) *Table {
	t := &Table{self: links.Node(), links: links, metadata: metadata, image: image}
	own := &row{Report: Report{version: version{links.Incarnation(t.self), 1}}}
	t.state.Store(&state{rows: map[raft.NodeID]*row{t.self: own}})
	return t
}

// unknown is the row of a node that has none.
var unknown row

func (s *state) row(node raft.NodeID) *row {
	if r := s.rows[node]; r != nil {
		return r
	}
	return &unknown
}

func (t *Table) row(node raft.NodeID) *row { return t.state.Load().row(node) }

// change stores a changed copy of the state. f may replace rows, but must not change them.
func (t *Table) change(f func(*state)) {
	t.changing.Lock()
	defer t.changing.Unlock()
	next := *t.state.Load()
	next.rows = maps.Clone(next.rows)
	f(&next)
	t.state.Store(&next)
}

// changeRow stores a changed copy of one row.
func (t *Table) changeRow(node raft.NodeID, f func(*row)) {
	t.change(func(s *state) {
		was := s.row(node)
		is := *was
		if f(&is); node == t.self && is.differs(&was.Report) {
			is.Number++
		}
		if !maps.Equal(was.Replicas.OutOfService, is.Replicas.OutOfService) {
			s.outages++
		}
		s.rows[node] = &is
	})
}

// SetStage puts the stage of this process into its report.
func (t *Table) SetStage(stage Stage) { t.changeRow(t.self, func(r *row) { r.Stage = stage }) }

// SetDisk puts the state of this node's disk into its report.
func (t *Table) SetDisk(disk Disk) { t.changeRow(t.self, func(r *row) { r.Disk = disk }) }

// SetWithdrawn says whether this node has left its Raft groups. The others learn that from the heartbeats.
func (t *Table) SetWithdrawn(is bool) { t.change(func(s *state) { s.withdrawn = is }) }

// Brokers returns the ids of all registered brokers, in any order.
func (t *Table) Brokers() []raft.NodeID { return slices.Collect(maps.Keys(t.image().Brokers)) }

// OutagesVersion returns a number that grows whenever a result of OutOfService changes.
func (t *Table) OutagesVersion() uint64 { return t.state.Load().outages }

// record stores the report of another node, unless a later one is known.
func (r *row) record(report Report, now time.Time) {
	if report.Process == r.Process && report.Number < r.Number {
		return
	}
	if report.Brief {
		report.Replicas = r.Replicas
	} else {
		r.listed = report.version
	}
	r.Report, r.received = report, now
}

// tick adds one tickInterval to all that lasts. leadsAny says whether this node leads a partition.
func (t *Table) tick(now time.Time, leadsAny func() bool) {
	lasts := func(d time.Duration, holds bool) time.Duration {
		if !holds {
			return 0
		}
		return d + tickInterval
	}
	majority, started := t.HearsMajority(), t.Stage(t.self) != Starting
	stranded := started && !majority && !leadsAny()
	t.change(func(s *state) {
		s.stranded = stranded
		s.noController = lasts(s.noController, started && !t.HearsController())
		isolated := t.Isolated()
		s.isolated = lasts(s.isolated, started && isolated && !t.SendsClientsAway())
		brokers := t.image().Brokers
		for node, r := range s.rows {
			if _, is := brokers[node]; !is && r.history != (history{}) { // it was removed, and may be added again
				s.rows[node] = &row{Report: r.Report, listed: r.listed}
			}
		}
		for node := range brokers {
			r, up := *s.row(node), t.Alive(node)
			r.unheard = lasts(r.unheard, !t.Hears(node))
			r.absent = lasts(r.absent, !up && !isolated)
			r.history = r.history.next(now, up, t.Fitness(node, now) >= Demoted, majority)
			s.rows[node] = &r
		}
	})
}
