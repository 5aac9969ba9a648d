package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"balsa/log"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// report is a node's account of its data.
type report struct {
	Node      raft.NodeID          `json:"node"`
	Cluster   string               `json:"cluster,omitempty"`
	Directory raft.Directory       `json:"directory"`
	Metadata  raft.Standing        `json:"metadata"`
	Image     []byte               `json:"image"` // after the last entry of its metadata
	Replicas  []*partition.Remains `json:"replicas"`
	Timeline  int                  `json:"timeline"`
	// Hears has the nodes that it is connected to.
	Hears []raft.NodeID `json:"hears"`

	address string // at which the node has answered without a link; else empty
}

func (n *node) report() (*report, error) {
	if disk := n.Disk(); disk.Broken() {
		problem := disk.Problem(int32(n.Host.Node()))
		return nil, fmt.Errorf("%s: repair it, or stop that node and name it as lost", problem)
	}
	r := &report{Directory: n.Host.Directory(), Metadata: n.Metadata.Standing(), Timeline: n.Timeline()}
	if r.Node, r.Cluster = n.Host.Node(), n.Cluster(); r.Directory.Refused && r.Directory.Forked {
		r.Metadata = raft.Standing{Term: r.Metadata.Term} // it drops that log when it joins
	}
	image, err := n.replay(&r.Metadata)
	if err != nil {
		return nil, err
	}
	r.Image = image.Snapshot()
	r.Hears = slices.DeleteFunc(membersOf(image, r), func(id raft.NodeID) bool { return !n.Host.Alive(id) })
	if r.Replicas, err = n.Replicas.Survey(); r.Directory.Refused {
		r.asJoiner()
	}
	return r, err
}

// replay returns the metadata as it is if all entries of this node's log count as committed.
func (n *node) replay(own *raft.Standing) (*metadata.Image, error) {
	machine := metadata.NewMachine()
	if own.LastIndex == 0 {
		return machine.Image(), nil
	}
	err := n.Metadata.Load(machine, own.LastIndex)
	return machine.Image(), err
}

// membersOf returns the nodes that are registered, vote on the metadata, or have replicas.
func membersOf(image *metadata.Image, r *report) []raft.NodeID {
	nodes := slices.AppendSeq(slices.Clone(r.Metadata.Voters), maps.Keys(image.Brokers))
	for _, t := range image.Topics() {
		for _, p := range t.Partitions {
			nodes = append(nodes, p.Replicas...)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// survey has the reports of all nodes that answer.
type survey struct {
	reports map[raft.NodeID]*report
	silent  []raft.NodeID
	latest  raft.NodeID     // has the most complete metadata
	image   *metadata.Image // of that node
}

func (s *survey) nodes() []raft.NodeID { return slices.Sorted(maps.Keys(s.reports)) }

// survey asks the nodes that this one knows, and then those that the most complete metadata names. lost
// has the nodes that the operator has named.
func (n *node) survey(ctx context.Context, lost []int32) (*survey, error) {
	s, asked := &survey{reports: map[raft.NodeID]*report{}}, map[raft.NodeID]bool{}
	due, failed := []raft.NodeID{n.Host.Node()}, map[raft.NodeID]error{}
	for _, id := range n.Founders {
		due = append(due, raft.NodeID(id))
	}
	if n.Host.Refusal() != nil { // its own metadata may not count
		due = slices.AppendSeq(due, maps.Keys(n.Addresses()))
	}
	for slices.ContainsFunc(due, func(id raft.NodeID) bool { return !asked[id] }) {
		for _, id := range due {
			if asked[id] {
				continue
			}
			asked[id] = true
			r, err := n.reportOf(ctx, id)
			if errors.Is(err, raft.ErrUnreachable) {
				r, err = n.reportWithoutLink(ctx, id, s.image, slices.Contains(lost, int32(id)))
			}
			if err == nil {
				s.reports[id] = r
			} else if !errors.Is(err, raft.ErrUnreachable) {
				failed[id] = err
			}
		}
		if err := failed[n.Host.Node()]; err != nil {
			return nil, err
		}
		if err := s.chooseMetadata(); err != nil {
			return nil, err
		}
		due = membersOf(s.image, s.reports[s.latest])
	}
	for _, id := range slices.Sorted(maps.Keys(failed)) {
		if !s.image.Unregistered[id] || slices.Contains(due, id) {
			return nil, failed[id]
		}
	}
	if own := s.reports[n.Host.Node()].Directory; s.image.ClusterID == "" && own.Refused && n.Cluster() != "" {
		return nil, errors.New("only refused nodes answer here: run the command at the node that refuses them. " +
			"If that node is a copy, stop it instead")
	}
	if s.image.ClusterID == "" {
		return nil, errors.New("no node that answers here has data: run the command at a node that has kept its disk")
	}
	removed := func(id raft.NodeID, _ *report) bool { return id != s.latest && !slices.Contains(due, id) }
	maps.DeleteFunc(s.reports, removed)
	s.silent = slices.DeleteFunc(due, func(id raft.NodeID) bool { return s.reports[id] != nil })
	return s, nil
}

// pingTimeout tells a node that hangs from one that needs minutes to open all its logs.
const pingTimeout = 5 * time.Second

func (n *node) reportOf(ctx context.Context, id raft.NodeID) (*report, error) {
	ping, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	if _, err := n.call(ping, id, step{Ping: true}); errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("node %d is connected, but hangs: repair it, or stop it and name it as lost", id)
	}
	r, err := n.call(ctx, id, step{Survey: true})
	return reportIn(id, r, err)
}

// reportIn returns the report in a node's answer to a survey.
func reportIn(id raft.NodeID, r result, err error) (*report, error) {
	if remote, ok := errors.AsType[*raft.RemoteError](err); ok {
		return nil, fmt.Errorf("node %d: %s", id, remote.Text)
	}
	if r.Report == nil {
		return nil, cmp.Or(err, errUnknownStep)
	}
	return r.Report, err
}

func (s *survey) metadata() replicas {
	all := replicas{}
	for id, r := range s.reports {
		all[id] = &partition.Remains{Standing: r.Metadata, End: log.Offset(r.Metadata.LastIndex)}
	}
	return all
}

func (s *survey) chooseMetadata() (err error) {
	s.latest = s.metadata().best()
	s.image, err = metadata.RestoreImage(s.reports[s.latest].Image)
	return err
}

// checkLost returns an error unless the operator has named exactly the nodes that are gone. A node that
// waits to join may be named, because its data is lost.
func (s *survey) checkLost(named []int32) error {
	for _, id := range named {
		lost := raft.NodeID(id)
		switch r := s.reports[lost]; {
		case r != nil && !r.Directory.Joining:
			return fmt.Errorf("node %d answers, and has its data: leave it out, or stop it for good", id)
		case r != nil && r.Directory.Refused:
			return fmt.Errorf("node %d is named as lost: run the command at a node that has survived", id)
		case r == nil && !slices.Contains(s.silent, lost) && !s.image.Unregistered[lost]:
			return fmt.Errorf("the cluster has no node %d", id)
		}
	}
	if err := s.checkRefused(); err != nil {
		return err
	}
	var unnamed []string
	for _, id := range s.silent {
		for _, witness := range s.nodes() {
			if slices.Contains(s.reports[witness].Hears, id) {
				return fmt.Errorf("node %d still hears node %d: mend the network, or stop it for good", witness, id)
			}
		}
		if !slices.Contains(named, int32(id)) {
			unnamed = append(unnamed, fmt.Sprint(id))
		}
	}
	if len(unnamed) > 0 {
		return fmt.Errorf("node %s does not answer: start it if its disk has survived, because that loses nothing; "+
			"otherwise name it as lost, as in `balsa cluster recover %s`",
			strings.Join(unnamed, ","), strings.Trim(fmt.Sprint(s.silent), "[]"))
	}
	return nil
}
