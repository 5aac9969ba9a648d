// Package recovercmd is `balsa cluster recover`.
package recovercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/internal/human"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/recoveryplan"
	"balsa/raft"
	"balsa/server"
	"balsa/server/config"
	"balsa/server/platform"
)

// Cmd revives the metadata and the partitions that have lost their majority.
type Cmd struct {
	cli.Format
	Lost    []int32 `arg:"" optional:"" name:"lost-node" help:"Ids of the nodes whose disks are lost."`
	Execute bool    `help:"Carry the plan out. Without it nothing changes."`
	Empty   bool    `help:"Let partitions without any replica begin again at offset 0."`

	Peer    string `placeholder:"HOST:PORT" help:"The peer port of a surviving node (default: from the settings)."`
	Config  string `env:"BALSA_CONFIG" type:"existingfile" placeholder:"FILE" help:"That node's YAML file."`
	DataDir string `placeholder:"DIR" help:"Its data directory, which has the certificates of --secure."`
}

// Help is shown below the flags.
func (c *Cmd) Help() string {
	return `Use it if a majority of the disks is lost for good, or if a node waits because the cluster refuses its
data directory. Acknowledged records may be lost. Start all nodes that have survived, and run it on one of
their machines, with the ids of the lost nodes:
  balsa cluster recover 2 3 --peer 10.0.0.1:9192
It shows the plan. With --execute, waiting nodes join with the data that they have, each partition without
a majority goes on from its most complete replica, and the lost disks are refused. It reads the server's
BALSA_ environment variables, such as BALSA_PEER_TLS_CERT. See docs/cluster.md#recover-from-a-lost-majority.`
}

// Run shows the plan, and carries it out with --execute.
func (c *Cmd) Run(ctx context.Context, std *cli.Streams) error {
	settings, err := c.settings()
	if err != nil {
		return err
	}
	plan, err := c.ask(ctx, std, &settings, false)
	if err == nil {
		err = checkSilent(ctx, &plan)
	}
	if err == nil && c.Execute {
		plan, err = c.ask(ctx, std, &settings, true)
	}
	switch {
	case err != nil:
		return err
	case c.JSON():
		err = cli.PrintJSON(std.Out, plan)
	default:
		printPlan(std.Out, &plan)
	}
	if n := count(&plan, recoveryplan.Stranded); err == nil && c.Execute && n > 0 {
		return cli.Failf(strandedHint, "there is still no leader for %s", human.Plural(n, "partition"))
	}
	return err
}

func (c *Cmd) settings() (config.Config, error) {
	fromFile, err := daemon.ReadSettingsFile(c.Config)
	if err != nil {
		return config.Config{}, err
	}
	flags := map[string]any{}
	if c.DataDir != "" {
		flags["data-dir"] = c.DataDir
	}
	return daemon.MergeSettings(fromFile, os.Environ(), flags)
}

func (c *Cmd) ask(ctx context.Context, std *cli.Streams, settings *config.Config, execute bool,
) (recoveryplan.Plan, error) {
	address, began := cmp.Or(c.Peer, settings.PeerAddress()), time.Now()
	defer cli.ShowProgress(ctx, std.Err, func() string {
		return fmt.Sprintf("the nodes have been at work for %.0f s", time.Since(began).Seconds())
	})()
	q := recoveryplan.Request{Lost: c.Lost, Empty: c.Empty, Execute: execute}
	plan, err := server.RecoverOn(ctx, platform.OS(), *settings, address, q)
	switch remote, refused := errors.AsType[*raft.RemoteError](err); {
	case err == nil || ctx.Err() != nil:
		return plan, ctx.Err()
	case errors.Is(err, raft.ErrNoService):
		return plan, cli.Failf("try again", "the node at %s is still starting", address)
	case kafkaerr.NotEncrypted.In(err.Error()):
		return plan, cli.Failf("add the --config or --data-dir of that node, so that its certificate is used",
			"the node at %s needs TLS", address)
	case refused:
		return plan, cli.Failf("", "%s", remote.Text)
	}
	return plan, &cli.Error{
		Err:  fmt.Errorf("ask the node at %s: %w", address, err),
		Hint: "name the peer port of a running node with --peer; with TLS, also give its --config or --data-dir",
		Code: cli.ExitUnreachable,
	}
}

// silentTimeout is how long a lost node's address for clients must not answer.
const silentTimeout = 2 * time.Second

// checkSilent returns an error if a lost node serves clients. Only its link to the survivors is broken then.
func checkSilent(ctx context.Context, plan *recoveryplan.Plan) error {
	for _, lost := range plan.Lost {
		reuses := func(n recoveryplan.Node) bool { return n.Address == lost.Address }
		if lost.Address == "" || slices.ContainsFunc(plan.Survivors, reuses) {
			continue
		}
		within, cancel := context.WithTimeout(ctx, silentTimeout)
		conn, err := connect.Connector{Observer: true}.Connect(within, lost.Address)
		if cancel(); err == nil {
			_ = conn.Close()
		}
		if err == nil || errors.Is(err, connect.ErrWantsTLS) || errors.Is(err, kafkaerr.ErrIsolated) {
			return cli.Failf("mend the network between the nodes, or stop that broker for good",
				"a broker answers at %s, the address of node %d", lost.Address, lost.ID)
		}
	}
	return nil
}
