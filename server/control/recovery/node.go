// Package recovery revives Raft groups that have lost their majority, for `balsa cluster recover`
// (docs/internals/adr/0039-recovery.md).
//
// The node that gets the command surveys all nodes (survey.go), makes a plan (plan.go), and sends them
// its steps (execute.go, steps.go). Nodes whose data directories are refused join anew before that
// (refused.go). The recovery stores nothing itself, so an interrupted recovery is run again.
package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"balsa/internal/wire"
	"balsa/protocol/rules/nodestate"
	"balsa/protocol/rules/recoveryplan"
	"balsa/raft"
	"balsa/server/coordinator"
	"balsa/server/kafka/handler"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/partition"
)

// Config has the parts of a broker that a recovery uses. All fields are required.
type Config struct {
	Host     *raft.Host
	Peers    *peer.Peers
	Metadata *raft.Metadata
	Machine  *metadata.Machine
	Replicas *partition.Manager
	Shards   *coordinator.Host
	Founders []int32 // the nodes in the settings
	// Addresses and Dialer reach the other nodes without a link, see refused.go.
	Addresses func() map[raft.NodeID][]string
	Dialer    peer.Dialer
	Cluster   func() string // the id of this node's cluster; empty if it is unknown
	Rejoin    func()        // makes this node start again as a joiner
	// Opened is closed when the broker is registered, and has opened its replicas.
	Opened       <-chan struct{}
	Disk         func() nodestate.Condition
	Timeline     func() int // of the archive; 0 if it is unknown
	WriteMarkers func(context.Context, []handler.TransactionMarker) []error
	Logger       *slog.Logger
}

// node is one broker's part in recoveries.
type node struct {
	Config
	busy atomic.Bool // it serves a command
}

// message is a value as JSON. Recoveries are rare, and people read them when they look into a problem.
type message[T any] struct{ value T }

// Fields implements wire.Message.
func (m *message[T]) Fields(f *wire.Fields) { f.JSON(&m.value) }

const (
	commandService peer.Service[message[recoveryplan.Request], message[recoveryplan.Plan]] = peer.Recover
	stepService    peer.Service[message[step], message[result]]                            = peer.RecoveryStep
)

// Serve lets a broker take part in recoveries.
func Serve(c Config) {
	n := &node{Config: c}
	peer.Handle(c.Peers, commandService, unwrapped(n.serveCommand))
	peer.Handle(c.Peers, stepService, unwrapped(n.serveStep))
}

func unwrapped[Q, A any](
	serve func(context.Context, Q) (A, error),
) func(context.Context, raft.NodeID, message[Q]) (message[A], error) {
	return func(ctx context.Context, _ raft.NodeID, q message[Q]) (message[A], error) {
		a, err := serve(ctx, q.value)
		return message[A]{a}, err
	}
}

// Ask sends the command to the peer port at an address. The caller speaks as the node from.
//
// If the command has made nodes start again, Ask repeats it until they answer. The node at the address may
// be one of them.
func Ask(
	ctx context.Context, d peer.Dialer, address string, from raft.NodeID, q recoveryplan.Request,
) (plan recoveryplan.Plan, err error) {
	ask := func() error {
		a, err := peer.CallAddress(ctx, d, address, from, commandService, message[recoveryplan.Request]{q})
		plan = a.value
		return err
	}
	if err := ask(); err != nil || !q.Execute || plan.Executed {
		return plan, err
	}
	refused := plan.Refused
	err = settle(ctx, func() error {
		if err := ask(); err != nil || plan.Executed {
			return err
		}
		return fmt.Errorf("node %d does not start again as a joiner: see its log", plan.Refused[0])
	})
	plan.Refused = refused
	return plan, err
}

// call lets one node take a step.
func (n *node) call(ctx context.Context, to raft.NodeID, s step) (result, error) {
	a, err := peer.Call(ctx, n.Peers, to, stepService, message[step]{s})
	if errors.Is(err, raft.ErrNoService) {
		err = fmt.Errorf("node %d is still starting: try again", to)
	}
	return a.value, err
}

// callAll lets some nodes take a step at the same time.
func (n *node) callAll(ctx context.Context, nodes []raft.NodeID, s step) ([]result, error) {
	results, errs := make([]result, len(nodes)), make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, to := range nodes {
		wg.Go(func() { results[i], errs[i] = n.call(ctx, to, s) })
	}
	wg.Wait()
	return results, cmp.Or(errs...)
}
