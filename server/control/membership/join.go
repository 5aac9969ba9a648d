package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

const joinService peer.Service[joinRequest, joinAnswer] = peer.Join

const (
	// joinInterval is how often a joining broker repeats its request until it is registered,
	// because the leader may change.
	joinInterval = time.Second
	// joinTimeout is how long a starting broker waits for a leader of the metadata before it asks
	// to join, although it was not started with --join. It may have been removed from the cluster
	// while it was down, and nothing else would tell it. Elections take less time.
	joinTimeout = 5 * time.Second
	// joinFresh is how long a request to join stays valid.
	joinFresh = 10 * joinInterval
	// askFirst bounds the question whether the cluster knows a broker that has no data.
	askFirst = time.Second
)

// joinRequest and joinAnswer are sent as JSON: they are rare, and people read them when they look
// into a problem.
type joinRequest struct {
	Version     int         `json:"version"`
	Node        raft.NodeID `json:"node"`
	PeerAddress string      `json:"peer_address"`
	ClusterID   string      `json:"cluster_id,omitempty"` // of the broker's data; empty if it has none
	// Ask is set if the broker only asks whether it is registered.
	Ask bool `json:"ask,omitzero"`
	// Forwarded is set if a broker passed the request on to the leader.
	Forwarded bool `json:"forwarded,omitzero"`
}

type joinAnswer struct {
	Version    int                    `json:"version"`
	ClusterID  string                 `json:"cluster_id"`
	Registered bool                   `json:"registered"` // now or in the past: either way it may have voted
	Peers      map[raft.NodeID]string `json:"peers"`      // addresses of the brokers' peer listeners
	// Led says that the cluster's metadata has a leader. It is only sent in answer to Ask.
	Led bool `json:"led,omitzero"`
	// Starting says that the broker has no metadata yet. It has only noted the address of the caller.
	Starting bool `json:"starting,omitzero"`
	// Newcomer says that the cluster runs, and that the broker is none of its founders or members. It is
	// only sent in answer to Ask.
	Newcomer bool `json:"newcomer,omitzero"`
	// NeedsRestore says that the broker has partitions that only its part of a restore can bring back.
	NeedsRestore bool `json:"needs_restore,omitzero"`
	// Empty is the token of the broker's data directory while that waits for its founders. Founders has their
	// tokens afterwards. Both are only sent in answer to Ask.
	Empty    string `json:"empty,omitempty"`
	Founders tokens `json:"founders,omitempty"`
	// Unheard says that the broker hears no process of the caller's node. It is only sent in answer to Ask.
	Unheard bool `json:"unheard,omitzero"`
	// Settings are those of the cluster. They are only sent in answer to Ask.
	Settings metadata.Settings `json:"settings,omitempty"`
}

const joinVersion = 1

// Fields implements wire.Message.
func (r *joinRequest) Fields(f *wire.Fields) {
	f.JSON(r)
	if r.Version != joinVersion {
		f.Fail(fmt.Errorf("request to join of version %d", r.Version))
	}
}

// Fields implements wire.Message.
func (a *joinAnswer) Fields(f *wire.Fields) {
	f.JSON(a)
	if a.Version != joinVersion {
		f.Fail(fmt.Errorf("answer of version %d to a request to join", a.Version))
	}
}

// joins handles both sides of joining. For this cluster it remembers the brokers that ask to join.
// If this broker itself joins a cluster, it sends the requests, and keeps the addresses of the
// cluster's brokers until the metadata has them.
type joins struct {
	*addressBook
	node    raft.NodeID
	address string   // of this broker's peer listener
	seeds   []string // brokers to ask
	// timeout is how long there must be no leader before run asks. 0: it asks at once.
	timeout  time.Duration
	host     *raft.Host
	peers    *peer.Peers
	dialer   peer.Dialer
	image    func() *metadata.Image
	cluster  func() string      // id of this broker's cluster; empty if unknown
	leader   func() raft.NodeID // of the metadata group
	members  func() []raft.Member
	founding *founding
	// joinsWith is Config.JoinsWith. It is nil in a member, and after it has returned true.
	joinsWith func(metadata.Settings) bool
	// fromBackup says that a restore has made this node, and so its cluster.
	fromBackup bool
	advice     string // for the log, while no broker accepts; may be empty
	logger     *slog.Logger
	problems   throttle.LogLines[string]
}

// serve answers a broker that asks to join.
func (j *joins) serve(ctx context.Context, _ raft.NodeID, r joinRequest) (joinAnswer, error) {
	image := j.image()
	known, registered := image.Brokers[r.Node]
	answer := joinAnswer{
		Version: joinVersion, ClusterID: image.ClusterID, Registered: registered || image.Unregistered[r.Node], Peers: j.addresses(image),
	}
	switch {
	case r.Ask:
		var awaited bool
		awaited, answer.NeedsRestore = j.awaitsRestore(image, r.Node)
		answer.Led = j.leader() != raft.NoNode
		answer.Newcomer = answer.Led && j.isNewcomer(r.Node)
		// The image of a starting node may still be empty.
		answer.Registered = answer.Registered || awaited || j.lastSaved().Peers[r.Node] != ""
		answer.Unheard = !j.host.Alive(r.Node)
		answer.Settings = image.Settings[raft.NoNode]
		j.founding.answer(r.Node, &answer)
		return answer, nil
	case image.ClusterID == "" && r.ClusterID != "" && r.ClusterID == j.cluster() && r.Node != j.node:
		// After a restart, the metadata may be empty until its group has a leader. The election can
		// need brokers that have moved, or that addressesFile lacks. So both sides learn the
		// addresses here.
		j.connect(r)
		answer.ClusterID, answer.Starting = r.ClusterID, true
		return answer, nil
	case image.ClusterID == "":
		return joinAnswer{}, errors.New("this node has no cluster yet")
	case r.ClusterID != "" && r.ClusterID != image.ClusterID:
		return joinAnswer{}, fmt.Errorf("node %d has data of cluster %s, but this is cluster %s", r.Node, r.ClusterID, image.ClusterID)
	case r.Node == j.node, registered && known.PeerAddress != r.PeerAddress && !j.repeats(r) && j.host.Alive(r.Node):
		return joinAnswer{}, fmt.Errorf("node id %d is in use by the broker at %s", r.Node, known.PeerAddress)
	}
	j.connect(r)
	leader := j.leader()
	switch {
	case leader == raft.NoNode:
		return joinAnswer{}, errors.New("the metadata has no leader")
	case leader != j.node && !r.Forwarded:
		r.Forwarded = true
		return peer.Call(ctx, j.peers, leader, joinService, r)
	}
	return answer, nil
}

// isNewcomer reports whether the metadata group is known to lack a node. A founder is a member from the
// beginning, however late it starts.
func (j *joins) isNewcomer(node raft.NodeID) bool {
	members := j.members()
	return len(members) > 0 && !slices.ContainsFunc(members, func(m raft.Member) bool { return m.Node == node })
}

// repeats reports whether the last accepted request of a node came from the same address. A link to
// that node may then lead to the caller itself, which registers only after its admission.
func (j *joins) repeats(r joinRequest) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.asked[r.Node].address == r.PeerAddress
}

// connect notes the address of a broker that asks to join, and dials it.
func (j *joins) connect(r joinRequest) {
	j.mu.Lock()
	j.asked[r.Node] = joining{r.PeerAddress, time.Now()}
	j.mu.Unlock()
	j.host.Connect(r.Node)
}

// addresses returns the addresses of the brokers' peer listeners.
func (j *joins) addresses(image *metadata.Image) map[raft.NodeID]string {
	peers := map[raft.NodeID]string{j.node: j.address}
	for id, b := range image.Brokers {
		peers[id] = b.PeerAddress
	}
	return peers
}

// run asks to join after it has seen no leader for j.timeout. It repeats that until done reports
// that this broker is registered, or ctx ends.
func (j *joins) run(ctx context.Context, done func() bool) {
	heard, asking := time.Now(), j.timeout == 0
	for len(j.seeds) > 0 && !done() {
		refused := j.host.Refusal() != nil // it would learn the addresses of another history
		if refused || j.leader() != raft.NoNode {
			heard = time.Now()
		}
		if asking = asking || time.Since(heard) >= j.timeout; asking && !refused {
			j.askSeeds(ctx)
		}
		if !timers.Sleep(ctx, joinInterval) {
			return
		}
	}
}

// askSeeds asks the brokers one after another until one accepts.
func (j *joins) askSeeds(ctx context.Context) {
	request := joinRequest{Version: joinVersion, Node: j.node, PeerAddress: j.address, ClusterID: j.cluster()}
	for _, seed := range j.seeds {
		var answer joinAnswer
		err := j.checkSettings(ctx, seed, request)
		if errors.Is(err, errOtherSettings) {
			return
		} else if err == nil {
			answer, err = peer.CallAddress(ctx, j.dialer, seed, j.node, joinService, request)
		}
		if err == nil {
			err = j.learn(answer)
		}
		if err == nil && answer.Starting {
			continue
		}
		if err == nil {
			return
		}
		problem := strings.TrimSuffix(fmt.Sprintf("%s: %v. %s", seed, err, j.advice), ". ")
		if _, due := j.problems.Due(problem, time.Now(), joinFresh); due {
			j.logger.Warn("cannot join the cluster yet, will try again", "reason", problem)
		}
	}
}

var errOtherSettings = errors.New("the cluster has other settings")

// checkSettings asks a broker for the cluster's settings, before this node makes itself known there.
func (j *joins) checkSettings(ctx context.Context, seed string, question joinRequest) error {
	if j.joinsWith == nil {
		return nil
	}
	question.Ask = true
	answer, err := peer.CallAddress(ctx, j.dialer, seed, j.node, joinService, question)
	switch own := j.cluster(); {
	case err != nil || len(answer.Settings) == 0 || own != "" && own != answer.ClusterID:
		return err
	case !j.joinsWith(answer.Settings):
		return errOtherSettings
	}
	j.joinsWith = nil
	return nil
}

// learn stores the addresses of the cluster's brokers.
func (j *joins) learn(a joinAnswer) error {
	if own := j.cluster(); own != "" && own != a.ClusterID {
		return fmt.Errorf("this node has data of cluster %s, but the broker belongs to cluster %s", own, a.ClusterID)
	}
	j.mu.Lock()
	maps.Copy(j.learned, a.Peers)
	j.mu.Unlock()
	for id := range a.Peers {
		j.host.Connect(id)
	}
	return nil
}

// askAbout asks other brokers about a node. It returns the answers that come within askFirst, and
// the errors of the other brokers, by address.
func askAbout(
	ctx context.Context, d peer.Dialer, self placement, others []string,
) (map[string]joinAnswer, map[string]error) {
	ctx, cancel := context.WithTimeout(ctx, askFirst)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex // guards both maps
	answers, failures := map[string]joinAnswer{}, map[string]error{}
	question := joinRequest{Version: joinVersion, Node: self.node, PeerAddress: self.address, Ask: true}
	for _, address := range others {
		wg.Go(func() {
			answer, err := peer.CallAddress(ctx, d, address, self.node, joinService, question)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failures[address] = err
				return
			}
			answers[address] = answer
		})
	}
	wg.Wait()
	return answers, failures
}
