package queuecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
)

// markDeadLetterQueue is the remedy if the brokers find no dead-letter queue behind an exchange.
const markDeadLetterQueue = "`balsa queue alter NAME --role dead-letters` marks the one that keeps them"

type describeCmd struct {
	connect.Connection
	cli.Format
	Name string `arg:"" queue:"" help:"Queue to describe."`
}

// Help is shown below the flags.
func (c *describeCmd) Help() string {
	return "Settings have the names of the flags of `balsa queue alter`. The source says where each value\n" +
		"comes from."
}

// queueDescription is the output of the command.
type queueDescription struct {
	queue.Setup

	Schedules []queue.Schedule `json:"schedules"` // nil: the user may not see them
	Stats     []queueStatsRow  `json:"stats"`

	AMQP *operator.QueueRouting `json:"amqp,omitzero"`
}

// Run shows the queue, and then each of its groups.
func (c *describeCmd) Run(ctx context.Context, std *cli.Streams) error {
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	var d queueDescription
	if d.Setup, err = q.Setup(ctx, c.Name); err != nil {
		return q.explain(ctx, err)
	}
	if d.Schedules, err = q.Schedules(ctx, c.Name); err != nil && !kafkaerr.IsDenied(err) {
		return q.explain(ctx, err)
	}
	if d.AMQP, err = c.Operator(q.kafka).QueueRouting(ctx, c.Name); err != nil {
		return err
	}
	d.AMQP.Amend(&d.Setup)
	stats, err := q.Stats(ctx, c.Name)
	if err != nil {
		return q.explain(ctx, err)
	}
	d.Stats = make([]queueStatsRow, len(stats))
	for i, a := range c.Operator(q.kafka).QueueActivity(ctx, stats) {
		d.Stats[i] = queueStatsRow{Stats: stats[i], Activity: a}
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, d)
	}
	d.AMQP.AmendVisibility(&d.Setup)
	d.print(std.Out)
	return nil
}

func (d *queueDescription) print(w io.Writer) {
	title := d.Name
	if r := d.AMQP; r != nil && r.Declaration != nil && r.Name != d.Name {
		title = fmt.Sprintf("%s in vhost %s (topic %s)", r.Name, r.VHost, d.Name)
	}
	fmt.Fprintf(w, "queue %s: %s, %s each\n", title,
		human.Plural(int64(d.Partitions), "partition"), human.Plural(int64(d.Replicas), "replica"))
	for _, s := range d.Schedules {
		fmt.Fprintf(w, "schedule %s: %s, next tick: %s\n", s.Name, s.Cron, nextTick(&s))
	}
	printSettings(w, d.Settings)
	if len(d.Groups) == 0 {
		fmt.Fprintln(w, "no group that this user may describe")
	}
	for i := range d.Groups {
		fmt.Fprintln(w)
		d.printGroup(w, &d.Groups[i])
	}
	if d.AMQP != nil {
		fmt.Fprintln(w)
		printRouting(w, d.AMQP)
		d.printDeadLetterRole(w)
	}
}

// printDeadLetterRole shows whether this queue counts as a dead-letter queue, and names its own: of
// several, the fullest. The brokers conclude that from the topology, so an operator may have to
// correct it.
func (d *queueDescription) printDeadLetterRole(w io.Writer) {
	own := slices.IndexFunc(d.Stats, func(s queueStatsRow) bool { return s.Group == d.Name })
	if own < 0 {
		return
	}
	s := &d.Stats[own]
	if s.HoldsDeadLetters {
		fmt.Fprintln(w, "this queue holds the dead letters of another")
	}
	switch {
	case d.AMQP.DeadLetters == "":
	case s.DeadLetterTopic != "":
		fmt.Fprintf(w, "dead-letter queue: %s\n", s.DeadLetterTopic)
	default:
		fmt.Fprintf(w, "dead-letter queue: none found behind %s; %s\n", d.AMQP.DeadLetters, markDeadLetterQueue)
	}
}

func printRouting(w io.Writer, r *operator.QueueRouting) {
	if r.Declaration != nil {
		cli.PrintDeclaration(w, "AMQP queue", r.Declaration)
	}
	counts := map[string]int{}
	for _, c := range r.Consumers {
		counts[fmt.Sprintf("%s on node %d", c.State, c.Node)]++
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[kind], " ", kind))
	}
	fmt.Fprintf(w, "AMQP consumers: %s\n", cmp.Or(strings.Join(parts, ", "), "none"))
	cli.PrintBindings(w, r.Bindings)
}

func (d *queueDescription) printGroup(w io.Writer, g *queue.GroupSetup) {
	i := slices.IndexFunc(d.Stats, func(s queueStatsRow) bool { return s.Group == g.Name })
	if i < 0 { // it was deleted meanwhile
		return
	}
	s := &d.Stats[i]
	fmt.Fprintf(w, "group %s: waiting %s  in flight %s  delayed %s  dead letters %s\n", g.Name,
		cli.Count(s.Waiting), cli.Count(s.InFlight), cli.Count(s.Delayed), cli.Count(s.DeadLetters))
	for _, line := range s.Lines(time.Local) {
		fmt.Fprintln(w, line)
	}
	if g.Paused {
		fmt.Fprintln(w, pausedNote(d.Name, g.Name))
	}
	for _, s := range g.Subscriptions {
		fmt.Fprintf(w, "subscribes to %s with the filter %s\n", s.Topic, s.Filter)
	}
	if g.Exceptions > 0 {
		keys := human.Plural(int64(g.Exceptions), "key")
		fmt.Fprintf(w, "other limits for %s; see `balsa queue limit %s`\n", keys, d.Name)
	}
	printSettings(w, g.Settings)
}

func printSettings(w io.Writer, settings []queue.Setting) {
	if settings == nil {
		fmt.Fprintln(w, "settings unknown: this user lacks the right describe-configs")
		return
	}
	g := cli.NewGrid("setting", "value", "source", "meaning")
	for _, s := range settings {
		g.Add(s.Name, s.Value, operator.SourceOf(s), s.Help)
	}
	g.Print(w)
}
