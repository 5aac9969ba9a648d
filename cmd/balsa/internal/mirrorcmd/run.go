package mirrorcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/client/mirror"
)

type runCmd struct {
	clusters
	Once          bool     `help:"End when the target has all that the source had at the start."`
	Rate          cli.Size `placeholder:"SIZE" help:"Bytes per second to fetch at most, such as 50MB."`
	Replicas      int16    `placeholder:"N" help:"Replicas of new topics (default: the target's)."`
	ACLs          bool     `name:"acls" help:"Also add the source's ACLs to the target."`
	SkipDeleted   bool     `help:"Go on where the source has deleted records before they were copied."`
	MetricsListen string   `placeholder:"HOST:PORT" help:"Serve Prometheus metrics at /metrics."`
}

// Help is shown below the flags.
func (c *runCmd) Help() string {
	return `The source is Apache Kafka from 2.8 on, Redpanda or balsa, and is only read. --brokers is the target.
Records keep their offsets. Without --topics all streams are copied, also later ones. They refuse other
writers until ` + "`balsa mirror promote`" + `, with which this command ends.
All state is in the target, so the command can be killed and started anywhere. See docs/moving.md.
The metrics of each topic are balsa_mirror_lag_records, balsa_mirror_lag_seconds,
balsa_mirror_offsets_age_seconds and balsa_mirror_stopped_partitions.`
}

// Run copies until it is interrupted, or until all mirrors are promoted.
func (c *runCmd) Run(ctx context.Context, std *cli.Streams) error {
	switch {
	case !c.namesSource():
		return cli.Usagef("for example --from kafka-1:9092", "the source is missing")
	case c.Replicas < 0:
		return cli.Usagef("", "--replicas must be positive")
	}
	config, err := c.dialTarget(ctx, std)
	if err != nil {
		return err
	}
	defer closeClients(&config)
	if err := c.dialSource(ctx, &config); err != nil {
		return err
	}
	screen := newDisplay(std.Err)
	config.Replicas, config.Rate, config.ACLs, config.SkipDeleted = c.Replicas, int64(c.Rate), c.ACLs, c.SkipDeleted
	config.Notify = func(text string) { screen.line("note: " + text) }
	m := mirror.New(config)
	if c.MetricsListen != "" {
		stop, err := serveMetrics(ctx, c.MetricsListen, m, screen)
		if err != nil {
			return err
		}
		defer stop()
	}
	began := time.Now()
	stop := screen.follow(ctx, m)
	err = m.Run(ctx, c.Once)
	stop()
	return c.conclude(std, m.Report(), time.Since(began), err)
}

// conclude says how the copy has ended.
func (c *runCmd) conclude(std *cli.Streams, r *mirror.Report, took time.Duration, err error) error {
	interrupted := errors.Is(err, context.Canceled)
	switch {
	case errors.Is(err, mirror.ErrNoTopics):
		return cli.Failf("", "the source has no stream to copy, or its user may see none")
	case err != nil && !interrupted && !errors.Is(err, mirror.ErrIncomplete):
		return err
	}
	fmt.Fprintf(std.Out, "copied %s (%s) in %s, and the offsets of %s\n", human.Plural(r.Records, "record"),
		human.Bytes(r.Bytes), human.Roughly(max(took, time.Second)), human.Plural(int64(r.Groups), "group"))
	mirrors := int64(len(r.Topics) - count(r, mirror.Promoted))
	switch {
	case interrupted && !c.Once:
		return nil // that is how a standby ends
	case err == nil && mirrors == 0:
		fmt.Fprintln(std.Out, "all mirrors are promoted")
	case err == nil:
		fmt.Fprintf(std.Out, "the target has all records that %s had at the start\n", human.Plural(mirrors, "topic"))
	case !interrupted:
		printList(std.Err, "not copied: ", texts(r.Problems))
		return cli.Failf("", "%w", err)
	}
	return err
}

// count returns the number of topics in a state.
func count(r *mirror.Report, state mirror.State) (n int) {
	for _, t := range r.Topics {
		if t.State == state {
			n++
		}
	}
	return n
}
