package commands

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/recovercmd"
	"balsa/internal/human"
	"balsa/internal/timers"
	"balsa/protocol/client/operator"
)

type clusterCmd struct {
	Status    clusterStatusCmd    `cmd:"" help:"Show nodes, leaders and partitions that are not fully replicated."`
	Add       clusterAddCmd       `cmd:"" help:"Give nodes that joined their share of the partitions."`
	Drain     clusterDrainCmd     `cmd:"" help:"Move everything off nodes."`
	Demote    clusterDemoteCmd    `cmd:"" help:"Take the leaderships off a node, for maintenance."`
	Remove    clusterRemoveCmd    `cmd:"" help:"Take a drained node out of the cluster."`
	Recover   recovercmd.Cmd      `cmd:"" help:"Go on with the surviving disks after a majority is lost."`
	Features  clusterFeaturesCmd  `cmd:"" help:"Show the feature levels, or raise one."`
	Invite    clusterInviteCmd    `cmd:"" help:"Print a token with which nodes join a secure cluster."`
	Rebalance clusterRebalanceCmd `cmd:"" help:"Spread replicas and leaders evenly over the nodes."`
}

type clusterStatusCmd struct {
	connect.Connection
	cli.Format
	Wait  time.Duration `placeholder:"DURATION" help:"Wait up to this long until the cluster is healthy."`
	Nodes int           `placeholder:"N" help:"Unhealthy with fewer nodes than this."`
}

// Help is shown below the flags.
func (c *clusterStatusCmd) Help() string {
	return `The cluster is healthy when every node answers and has space on its disk, there is a controller, the right nodes vote
on the metadata, and every partition has a leader and all of its replicas in sync.
The exit code is 0 then and 1 otherwise, so scripts can wait for it:
  balsa cluster status --brokers 127.0.0.1:9092 --nodes 3 --wait 30s
Problems with the archive or the backup are warnings, and do not change the exit code; for balsa doctor they do.`
}

// pollInterval is how often --wait reads the status.
const pollInterval = 100 * time.Millisecond

// Run prints the status, and fails if the cluster is unhealthy.
func (c *clusterStatusCmd) Run(ctx context.Context, std *cli.Streams) error {
	c.Observer = true
	deadline := time.Now().Add(c.Wait)
	for {
		status, err := c.look(ctx)
		waiting := time.Now().Before(deadline) && ctx.Err() == nil
		switch {
		case err != nil && !waiting:
			return err
		case err == nil && (status.Healthy || !waiting):
			return c.finish(std, status)
		}
		if !timers.Sleep(ctx, pollInterval) {
			return ctx.Err()
		}
		c.ForgetAnonymous() // a secure server writes its profile while it starts
	}
}

func (c *clusterStatusCmd) look(ctx context.Context) (*operator.Health, error) {
	client, err := c.Dial(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	return c.Operator(client).Health(ctx, c.Nodes)
}

func (c *clusterStatusCmd) finish(std *cli.Streams, status *operator.Health) error {
	if c.JSON() {
		if err := cli.PrintJSON(std.Out, status); err != nil {
			return err
		}
	} else {
		printHealth(std.Out, status)
	}
	if !status.Healthy {
		return cli.ErrPrinted
	}
	return nil
}

func printHealth(w io.Writer, s *operator.Health) {
	state := "healthy"
	if !s.Healthy {
		state = "UNHEALTHY"
	} else if s.Archive.HasFault() {
		state = "serving, but its ARCHIVE FAILS"
	}
	fmt.Fprintf(w, "cluster %s  %s  controller %s  %s, %s\n", s.Cluster, state, cli.Count(int64(s.Controller)),
		human.Plural(int64(s.Topics), "topic"), human.Plural(int64(s.Partitions), "partition"))
	if s.Hidden > 0 {
		fmt.Fprintf(w, "and %s of topics that you may not describe\n", human.Plural(int64(s.Hidden), "partition"))
	}
	if s.Moving > 0 {
		fmt.Fprintf(w, "%s on the move\n", human.Plural(int64(s.Moving), "partition"))
	}
	if s.Archive != nil {
		fmt.Fprintln(w, "archive "+s.Archive.Summary())
	} else if s.Refused {
		fmt.Fprintln(w, "archive and backup unknown: you may not describe the cluster")
	}
	g := cli.NewGrid("node", "address", "rack", "state", "leaders", "replicas", "in sync")
	for _, node := range s.Nodes {
		rack := node.Rack
		if rack == "" {
			rack = "-"
		}
		g.Add(int64(node.ID), node.Address, rack, node.Summary(), node.Leaders, node.Replicas, node.InSync)
	}
	g.Print(w)
	printTroubled(w, s.Troubled)
	for _, problem := range s.Problems {
		fmt.Fprintln(w, "problem: "+problem)
	}
	if s.Archive != nil {
		for _, problem := range s.Archive.Problems {
			fmt.Fprintf(w, "warning: %s\n", problem.Text)
			fmt.Fprintf(w, "  remedy: %s\n", problem.Remedy)
		}
	}
}

// printTroubled lists the partitions of users one by one. Partitions of internal topics are only
// counted: one node that is down affects all of them, and they would fill the screen.
func printTroubled(w io.Writer, troubled []operator.Troubled) {
	g := cli.NewGrid("topic", "partition", "problem", "leader", "replicas", "isr")
	internal := map[string]int{}
	listed, more := 0, 0
	for _, p := range troubled {
		switch {
		case p.Internal():
			internal[p.Topic]++
		case listed == maxTroubled:
			more++
		default:
			listed++
			g.Add(p.Topic, int64(p.Partition), p.Problem, cli.Count(int64(p.Leader)),
				cli.NodeList(p.Replicas), cli.NodeList(p.ISR))
		}
	}
	if len(troubled) > 0 {
		fmt.Fprintln(w)
	}
	if listed > 0 {
		g.Print(w)
	}
	if more > 0 {
		fmt.Fprintf(w, "... and %d more, see --output json\n", more)
	}
	for _, topic := range slices.Sorted(maps.Keys(internal)) {
		fmt.Fprintf(w, "and %s of %s, see --output json\n", human.Plural(int64(internal[topic]), "partition"), topic)
	}
}

// maxTroubled limits the printed partitions: with a node down there may be thousands.
const maxTroubled = 20
