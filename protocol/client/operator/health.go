package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/nodestate"
	"balsa/protocol/rules/registering"
	"balsa/protocol/tagged"
)

// Health is the state of a cluster. Its JSON is the output of `balsa cluster status`.
type Health struct {
	Cluster         string     `json:"cluster"`
	Healthy         bool       `json:"healthy"`
	Controller      int32      `json:"controller"` // -1: none
	Nodes           []Node     `json:"nodes"`      // by id
	Topics          int        `json:"topics"`     // without the internal ones
	Partitions      int        `json:"partitions"` // of these topics
	UnderReplicated int        `json:"under_replicated"`
	Leaderless      int        `json:"leaderless"`
	Unwritable      int        `json:"below_min_insync_replicas"`
	Moving          int        `json:"moving"` // partitions that are being reassigned
	Troubled        []Troubled `json:"troubled"`
	Problems        []string   `json:"problems"`
	// Archive is nil without an archive. Its problems leave the cluster healthy: the records on the
	// disks are served, and a rolling restart that waits for health may be their remedy.
	Archive *Archive `json:"archive,omitzero"`
	// ArchiveState tells a cluster without an archive from one whose nodes do not report.
	ArchiveState ArchiveState `json:"archive_state"`

	// Internal counts the internal partitions. UnderReplicated and Leaderless include them,
	// but Partitions does not. People get UserTally and OtherTally, whose numbers fit together.
	Internal Tally `json:"internal,omitzero"`

	// Isolated says that the node that answered has no contact with a majority. All other fields are
	// its view then: nodes that it does not hear may serve.
	Isolated bool `json:"isolated,omitzero"`

	// Hidden counts the partitions of topics that the client may not describe, if the nodes tell that.
	// They count as Leaderless and UnderReplicated, but are not in Troubled.
	Hidden int `json:"hidden_partitions,omitzero"`

	Moves Moves `json:"-"`
	// Unreplicated counts the partitions of users that have only one replica.
	Unreplicated int `json:"-"`
	// Paired counts those with two replicas, see TwoReplicas.
	Paired int `json:"-"`
	// ThinInternal counts the coordinator shards with fewer than three replicas.
	ThinInternal int  `json:"-"`
	thinSchemas  bool // likewise for the log of the schema registry
	// Refused says that the client may not describe the cluster. Moves, disks and the archive are
	// unknown then.
	Refused bool `json:"-"`

	faults       []Finding // Problems with their remedies
	hidden       Tally
	seesInternal bool           // the client may describe the internal topics, so probably all
	led          []ledPartition // the partitions that have a leader, by the metadata
}

// States of a node. A node that does not serve has stateDown, with the reason behind it.
const (
	stateUp       = "up"
	stateCordoned = "up, cordoned"
	stateDown     = "down: "
)

// TwoReplicas is the warning for partitions with two replicas. Users of Kafka expect one to be enough.
const TwoReplicas = "a partition with two replicas needs both, so it stops when either node does"

// isolatedView explains a Health that is Isolated.
const isolatedView = "the node that answered is isolated, without a majority or without a controller: " +
	"this is its view, and nodes that it does not hear may serve"

// noHeartbeats is the reason of a node that the cluster has given up.
const noHeartbeats = "no heartbeats"

// noController is the reason of a node that answers, but is cut off from the controller.
const noController = "it has no contact with the controller"

// notRegistered is the reason of a node that has replicas, but was removed or has never started.
const notRegistered = "not registered"

// Node is a broker of the cluster. Leaders, Replicas and InSync leave out the internal topics.
type Node struct {
	ID       int32  `json:"id"`
	Address  string `json:"address"`
	Rack     string `json:"rack,omitempty"`
	State    string `json:"state"`
	Leaders  int    `json:"leaders"`
	Replicas int    `json:"replicas"`
	InSync   int    `json:"in_sync"`
	// Seen is the view of the broker that has answered.
	Seen nodestate.State `json:"health,omitzero"`

	Held int  `json:"-"` // replicas of all topics
	Disk Disk `json:"-"`
	// Report is nil unless the node has answered, and the client may describe the cluster.
	Report *protocol.Health `json:"-"`
}

// Down says whether the node does not serve.
func (n *Node) Down() bool { return strings.HasPrefix(n.State, stateDown) }

// Registered says whether the cluster knows the node's address.
func (n *Node) Registered() bool { return n.State != stateDown+notRegistered }

// Cordoned says whether the node serves, but gets no new replicas.
func (n *Node) Cordoned() bool { return n.State == stateCordoned }

// Summary returns State, with the reason if a node that serves should not lead.
func (n *Node) Summary() string {
	switch wait := time.Until(n.Seen.LeadsFrom).Round(time.Second); {
	case n.Down():
	case n.Seen.Demoted:
		return n.State + ", demoted"
	case wait > 0:
		return n.State + ", unstable: leads in " + human.Roughly(wait)
	}
	return n.State
}

// Troubled is a partition without a leader, or with too few replicas in sync.
type Troubled struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Problem   string  `json:"problem"` // leaderless or under-replicated
	Leader    int32   `json:"leader"`
	Replicas  []int32 `json:"replicas"`
	ISR       []int32 `json:"isr"`
}

// Health judges the cluster, which is unhealthy with fewer nodes than wantNodes. It asks every
// broker whether it serves, because the metadata has a dead broker until the others notice.
func (c *Cluster) Health(ctx context.Context, wantNodes int) (*Health, error) {
	h, err := c.Survey(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	if other := h.healthyWitness(); other != nil {
		if theirs, err := c.Survey(ctx, c.Broker(other.ID)); err == nil {
			h = theirs
		}
	}
	c.probe(ctx, h)
	c.CheckVoters(ctx, h)
	if errors.Is(ctx.Err(), context.Canceled) { // the nodes have had no time to answer
		return nil, ctx.Err()
	}
	h.Judge(wantNodes)
	return h, nil
}

// healthyWitness returns another node to ask if a node with an unhealthy disk may have answered, or nil.
func (h *Health) healthyWitness() *Node {
	sick := func(n Node) bool { return n.Seen.Disk != nodestate.Healthy }
	up := slices.IndexFunc(h.Nodes, func(n Node) bool { return !n.Down() && !sick(n) })
	if up < 0 || !h.Isolated || !slices.ContainsFunc(h.Nodes, sick) {
		return nil
	}
	return &h.Nodes[up]
}

// Survey reads the nodes and partitions as one broker sees them, and judges nothing. The State of a
// node is empty if the cluster takes it for alive.
func (c *Cluster) Survey(ctx context.Context, broker kmsg.Requestor) (*Health, error) {
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	h := &Health{Cluster: text(metadata.ClusterID), Controller: metadata.ControllerID, Troubled: []Troubled{}, Problems: []string{}}
	if h.Isolated = kafkaerr.IsUnconfirmed(&metadata.UnknownTags); !h.Isolated {
		h.Moves, err = listMoves(ctx, broker) // a broker that cannot list reassignments has none
		h.Moving, h.Refused = len(h.Moves), errors.Is(err, kerr.ClusterAuthorizationFailed)
	}
	if !h.Isolated && h.Controller >= 0 {
		_ = dropExclusive(ctx, broker, metadata) // after an error they count as other topics do
	}
	h.Nodes, _ = listNodes(ctx, broker, metadata) // an older Kafka cannot list the fenced nodes
	for _, t := range topicsOf(metadata) {
		if h.seesInternal = h.seesInternal || t.Internal; !t.Internal {
			h.Topics++
		}
		for i := range t.Partitions {
			h.count(t.Name, &t.Partitions[i], t.Internal)
			h.check(t.Name, &t.Partitions[i], t.Internal)
		}
	}
	slices.SortFunc(h.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	c.countUnwritable(ctx, h)
	return h, nil
}

// listNodes returns the registered nodes. The metadata lacks the nodes that are down, and after an
// error so does the result.
func listNodes(ctx context.Context, broker kmsg.Requestor, metadata *kmsg.MetadataResponse) (nodes []Node, err error) {
	address := func(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }
	for _, b := range metadata.Brokers {
		nodes = append(nodes, Node{ID: b.NodeID, Address: address(b.Host, b.Port), Rack: text(b.Rack)})
	}
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	req.UnknownTags.Set(tagged.NodeState, nil)
	resp, err := req.RequestWith(ctx, broker)
	if err = cmp.Or(err, kerr.ErrorForCode(orEmpty(resp).ErrorCode)); err != nil {
		return nodes, fmt.Errorf("describe cluster: %w", err)
	}
	for _, b := range resp.Brokers {
		seen, reason := nodestate.FromTags(&b.UnknownTags), noHeartbeats
		if i := slices.IndexFunc(nodes, func(n Node) bool { return n.ID == b.NodeID }); i >= 0 {
			nodes[i].Seen = seen
			continue
		}
		if seen.Disk.Broken() {
			reason = "its disk " + seen.Disk.Predicate()
		}
		down := Node{ID: b.NodeID, Address: address(b.Host, b.Port), State: stateDown + reason, Seen: seen}
		nodes = append(nodes, down)
	}
	return nodes, nil
}

// count adds one partition to the totals and to the counts of its nodes.
func (h *Health) count(topic string, p *kmsg.MetadataResponseTopicPartition, internal bool) {
	for i := range h.Nodes {
		if slices.Contains(p.Replicas, h.Nodes[i].ID) {
			h.Nodes[i].Held++
		}
	}
	if internal {
		h.Internal.Partitions++
		if thin := len(p.Replicas) < internalReplicas; topic == registering.Topic {
			h.thinSchemas = thin
		} else if thin {
			h.ThinInternal++
		}
		return
	}
	switch h.Partitions++; len(p.Replicas) {
	case 1:
		h.Unreplicated++
	case 2:
		h.Paired++
	}
	for _, id := range p.Replicas {
		h.node(id).Replicas++
	}
	for _, id := range p.ISR {
		h.node(id).InSync++
	}
	if p.Leader >= 0 {
		h.node(p.Leader).Leaders++
	}
}

// node returns a node that has replicas, and adds it if it is not registered.
func (h *Health) node(id int32) *Node {
	for i := range h.Nodes {
		if h.Nodes[i].ID == id {
			return &h.Nodes[i]
		}
	}
	h.Nodes = append(h.Nodes, Node{ID: id, Address: "-", State: stateDown + notRegistered})
	return &h.Nodes[len(h.Nodes)-1]
}

// check adds a partition to Troubled if it has no leader or too few replicas in sync. The replicas
// that a reassignment adds need not be in sync before it ends.
func (h *Health) check(topic string, p *kmsg.MetadataResponseTopicPartition, internal bool) {
	problem := ""
	copying := without(h.Moves[Partition{topic, p.Partition}].Adding, p.ISR)
	if len(p.ISR) < len(without(p.Replicas, copying)) {
		problem = "under-replicated"
		if h.UnderReplicated++; internal {
			h.Internal.UnderReplicated++
		}
	}
	if p.Leader < 0 {
		problem = "leaderless"
		if h.Leaderless++; internal {
			h.Internal.Leaderless++
		}
	} else {
		h.led = append(h.led, ledPartition{topic, p})
	}
	if problem != "" {
		h.Troubled = append(h.Troubled, Troubled{topic, p.Partition, problem, p.Leader, p.Replicas, p.ISR})
	}
}

// CountHidden adds what the nodes report about partitions that the client may not describe. Reports
// may be nil.
func (h *Health) CountHidden(reports []*protocol.Health) {
	if h.seesInternal {
		return
	}
	underReplicated, leaderless := 0, 0
	for _, r := range reports {
		if r != nil {
			h.Hidden = max(h.Hidden, r.Partitions.All-h.Partitions)
			leaderless = max(leaderless, r.Partitions.Leaderless)
			underReplicated += r.Partitions.UnderReplicated
		}
	}
	// The nodes have counted at different moments, so their sum can exceed the partitions.
	beyond := func(all, seen int) int { return min(max(all-seen, 0), h.Hidden) }
	h.hidden = Tally{h.Hidden, beyond(underReplicated, h.UnderReplicated), beyond(leaderless, h.Leaderless)}
	h.UnderReplicated += h.hidden.UnderReplicated
	h.Leaderless += h.hidden.Leaderless
}

// Up returns how many nodes serve.
func (h *Health) Up() (n int) {
	for i := range h.Nodes {
		if !h.Nodes[i].Down() {
			n++
		}
	}
	return n
}

// fail adds a problem. Its sentence in Problems leaves the remedy out, and that of failAndAdvise has it.
func (h *Health) fail(f Finding) {
	h.Problems, h.faults = append(h.Problems, f.Text), append(h.faults, f)
}

func (h *Health) failAndAdvise(f Finding) {
	h.Problems, h.faults = append(h.Problems, f.Text+": "+f.Remedy), append(h.faults, f)
}

// Judge lists the problems of the cluster. It is healthy if there are none.
func (h *Health) Judge(wantNodes int) {
	quorum := Quorum{Leaderless: h.Leaderless > 0 || h.Controller < 0}
	for i := range h.Nodes {
		if n := &h.Nodes[i]; n.Seen.Disk != nodestate.Healthy {
			h.failAndAdvise(faultf(n.Seen.Disk.Remedy(), "%s", n.Seen.Disk.Problem(n.ID)))
		} else if n.Down() {
			quorum.Stopped = quorum.Stopped || n.State != stateDown+noController
			h.fail(faultf(h.downRemedy(n), "node %d is %s", n.ID, n.State))
		} else if problem := n.Disk.problem(); problem != "" {
			h.Problems = append(h.Problems, fmt.Sprintf("the disk of node %d %s", n.ID, problem))
			h.faults = append(h.faults, n.Disk.Findings(n.ID, h.Archive)...)
		}
	}
	if h.Up() < wantNodes {
		h.fail(faultf("", "%d of %d nodes are up", h.Up(), wantNodes))
	}
	if h.Controller < 0 && !(h.Isolated && 2*h.Up() > len(h.Nodes)) { // else the others have one
		h.fail(faultf(h.unlessIsolated(quorum.ControllerRemedy()), "there is no controller"))
	}
	if h.Isolated {
		h.Problems = append(h.Problems, isolatedView)
		h.faults = slices.Insert(h.faults, 0, faultf(isolationRemedy(), isolatedView)) // it explains the others
	}
	for _, problem := range h.PartitionProblems() {
		h.fail(faultf(h.unlessIsolated(quorum.PartitionRemedy()), "%s", problem))
	}
	sortTroubled(h.Troubled)
	h.Healthy = len(h.Problems) == 0
}

// unlessIsolated drops a remedy in the view of an isolated node, which may be the only one at fault.
func (h *Health) unlessIsolated(remedy string) string {
	if h.Isolated {
		return ""
	}
	return remedy
}

func (h *Health) downRemedy(n *Node) string {
	switch n.State {
	case stateDown + notRegistered:
		return UnregisteredRemedy
	case stateDown + noController:
		return UnlinkedRemedy
	}
	return h.unlessIsolated(StoppedRemedy)
}
