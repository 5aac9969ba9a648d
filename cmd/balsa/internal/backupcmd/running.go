package backupcmd

import (
	"context"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/timers"
	"balsa/protocol/client/operator"
)

// statusInterval is the time between two looks at a running cluster's archive.
const statusInterval = 500 * time.Millisecond

// running gives orders to the archive of a running cluster, and watches their effect.
type running struct {
	*operator.Cluster
	done func()
}

func dialRunning(ctx context.Context, c *connect.Connection) (*running, error) {
	client, err := c.Dial(ctx)
	if err != nil {
		return nil, err
	}
	return &running{c.Operator(client), client.Close}, nil
}

// archive returns the state of the archive.
func (r *running) archive(ctx context.Context) (*operator.Archive, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	h, err := r.Health(ctx, 0)
	switch {
	case err != nil:
		return nil, err
	case h.Refused:
		return nil, cli.Failf("it needs the rights Describe and AlterConfigs on the cluster",
			"you may not describe the cluster")
	case h.Archive == nil || len(h.Archive.Reports) == 0:
		return nil, cli.Failf("see docs/archive.md#set-it-up", "no node that answers has the setting archive")
	}
	return h.Archive, nil
}

// await looks at the archive until it is ready, for at most wait. It returns the last state.
func (r *running) await(
	ctx context.Context, wait time.Duration, ready func(*operator.Archive) bool,
) (a *operator.Archive, ok bool, err error) {
	for deadline := time.Now().Add(wait); ; {
		if a, err = r.archive(ctx); err != nil {
			return nil, false, err
		}
		if ok = ready(a); ok || time.Now().After(deadline) {
			return a, ok, nil
		}
		if !timers.Sleep(ctx, statusInterval) {
			return a, false, ctx.Err()
		}
	}
}

func (r *running) order(ctx context.Context, config, value string) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	return r.SetClusterConfig(ctx, config, value)
}

// firstProblem returns the end of an error message that names the archive's first problem.
func firstProblem(a *operator.Archive) string {
	if len(a.Problems) == 0 {
		return ""
	}
	return ": " + a.Problems[0].Text
}
