package commands

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
)

// planning is embedded by every command that adds, removes or moves nodes or replicas.
type planning struct {
	connect.Connection
	cli.Format
	Plan bool `help:"Only show what would be done."`
}

// moving is embedded by every command that moves replicas.
type moving struct {
	planning
	NoWait bool `help:"Return when the moves have begun; the cluster goes on without this command."`
}

// moveReport lists the moves that a command has made or, with --plan, would make.
type moveReport struct {
	State      string        `json:"state"` // planned, started or done
	Partitions int           `json:"partitions"`
	Replicas   int           `json:"replicas_to_copy"`
	Bytes      int64         `json:"bytes_to_copy"`
	Leaders    int           `json:"preferred_leaders_changed"`
	Seconds    float64       `json:"seconds"`
	Moves      []plannedMove `json:"moves"`
}

type plannedMove struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	From      []int32 `json:"from"`
	To        []int32 `json:"to"`
	Bytes     int64   `json:"bytes_to_copy"`
}

func (m *plannedMove) name() operator.Partition {
	return operator.Partition{Topic: m.Topic, Number: m.Partition}
}

// mover carries out a plan and prints its progress.
type mover struct {
	*moving
	client  *kgo.Client
	cluster *operator.Cluster
	std     *cli.Streams
	report  moveReport
}

// withMover connects to the cluster and calls run.
func (m *moving) withMover(ctx context.Context, std *cli.Streams, run func(*mover) error) error {
	client, err := m.Dial(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	return run(&mover{moving: m, client: client, cluster: m.Operator(client), std: std})
}

// limited returns a context for one request.
func (m *mover) limited(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, m.Timeout+time.Second)
}

func (m *mover) layout(ctx context.Context) (*operator.Layout, error) {
	ctx, cancel := m.limited(ctx)
	defer cancel()
	return m.cluster.Layout(ctx)
}

// move carries out a plan and prints the report. With --plan it only prints.
func (m *mover) move(ctx context.Context, layout *operator.Layout, moves []operator.Move) error {
	m.report = planReport(layout, moves)
	if m.Plan {
		return m.print()
	}
	m.say("%s", m.report.summary())
	if err := m.cluster.Move(ctx, moves); err != nil {
		return err
	}
	return m.finish(ctx)
}

// finish waits until the moves have ended, unless --no-wait is given, and prints the report.
func (m *mover) finish(ctx context.Context) error {
	started := time.Now()
	m.report.State = "started"
	if !m.NoWait {
		if err := m.follow(ctx, started); err != nil {
			return err
		}
		m.report.State = "done"
		m.electMoved(ctx)
	}
	m.report.Seconds = time.Since(started).Seconds()
	return m.print()
}

func planReport(layout *operator.Layout, moves []operator.Move) moveReport {
	r := moveReport{State: "planned", Partitions: len(moves), Moves: []plannedMove{}}
	for _, move := range moves {
		bytes := layout.BytesToCopy(&move)
		r.Replicas += len(move.Added())
		r.Bytes += bytes
		if move.From[0] != move.To[0] {
			r.Leaders++
		}
		r.Moves = append(r.Moves, plannedMove{move.Topic, move.Number, move.From, move.To, bytes})
	}
	return r
}

func (r *moveReport) summary() string {
	if r.Partitions == 0 {
		return "nothing to move"
	}
	return fmt.Sprintf("%s to change: %s to copy (%s), %s of preferred leader", human.Plural(int64(r.Partitions), "partition"),
		human.Plural(int64(r.Replicas), "replica"), human.Bytes(r.Bytes), human.Plural(int64(r.Leaders), "change"))
}

// say prints a line for a person. With --output json it goes to standard error, because standard
// output has the document.
func (m *mover) say(format string, args ...any) {
	w := m.std.Out
	if m.JSON() {
		w = m.std.Err
	}
	fmt.Fprintf(w, format+"\n", args...)
}

func (m *mover) print() error {
	if m.JSON() {
		return cli.PrintJSON(m.std.Out, m.report)
	}
	switch m.report.State {
	case "planned":
		m.report.printPlan(m.std.Out)
	case "started":
		if m.report.Partitions > 0 {
			fmt.Fprintln(m.std.Out, "the moves have begun; watch them with `balsa cluster status`")
		}
	default:
		fmt.Fprintf(m.std.Out, "done in %.1f s\n", m.report.Seconds)
	}
	return nil
}

func (r *moveReport) printPlan(w io.Writer) {
	if len(r.Moves) > 0 {
		g := cli.NewGrid("topic", "partition", "replicas", "becomes", "to copy")
		for _, move := range r.Moves {
			g.Add(move.Topic, int64(move.Partition), cli.NodeList(move.From),
				cli.NodeList(move.To), human.Bytes(move.Bytes))
		}
		g.Print(w)
	}
	fmt.Fprintln(w, r.summary())
}

// electMoved elects the preferred leaders of the moved partitions. The brokers would do that by
// themselves some seconds later, so it ignores errors.
func (m *mover) electMoved(ctx context.Context) {
	var set kadm.TopicsSet
	for _, move := range m.report.Moves {
		set.Add(move.Topic, move.Partition)
	}
	if len(set) == 0 {
		return
	}
	_, _ = m.elect(ctx, set)
}

// elect elects the preferred leaders of some partitions, or of all for nil.
func (m *mover) elect(ctx context.Context, set kadm.TopicsSet) (kadm.ElectLeadersResults, error) {
	ctx, cancel := m.limited(ctx)
	defer cancel()
	admin := kadm.NewClient(m.client)
	admin.SetTimeoutMillis(int32(min(m.Timeout, 24*time.Hour).Milliseconds()))
	return admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, set)
}
