package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/inspect"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/internal/balance"
)

// requester is a client that sends a request to whichever broker it is for.
type requester = kmsg.Requestor

// planning is embedded by every command that adds, removes or moves nodes or replicas.
type planning struct {
	connect.Connection
	show.Format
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

// mover carries out a plan and prints its progress.
type mover struct {
	*moving
	client *kgo.Client
	admin  *kadm.Client
	std    *stdio.Streams
	report moveReport
}

// withMover connects to the cluster and calls run.
func (m *moving) withMover(ctx context.Context, std *stdio.Streams, run func(*mover) error) error {
	client, err := m.Dial(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(min(m.Timeout, 24*time.Hour).Milliseconds()))
	return run(&mover{moving: m, client: client, admin: admin, std: std})
}

// limited returns a context for one request.
func (m *mover) limited(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, m.Timeout+time.Second)
}

func (m *mover) view(ctx context.Context) (*clusterView, error) {
	ctx, cancel := m.limited(ctx)
	defer cancel()
	return viewCluster(ctx, m.admin, m.client)
}

// move carries out a plan and prints the report. With --plan it only prints.
func (m *mover) move(ctx context.Context, view *clusterView, moves []balance.Move) error {
	m.report = planReport(view, moves)
	if m.Plan {
		return m.print()
	}
	m.say("%s", m.report.summary())
	if err := m.begin(ctx, moves); err != nil {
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

func planReport(view *clusterView, moves []balance.Move) moveReport {
	r := moveReport{State: "planned", Partitions: len(moves), Moves: []plannedMove{}}
	for _, move := range moves {
		added := len(move.Added())
		bytes := int64(added) * view.sizes[partitionKey{move.Topic, move.Number}]
		r.Replicas += added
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
	return fmt.Sprintf("%s to change: %s to copy (%s), %s of preferred leader", show.Plural(int64(r.Partitions), "partition"),
		show.Plural(int64(r.Replicas), "replica"), show.ByteSize(r.Bytes), show.Plural(int64(r.Leaders), "change"))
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
		return show.JSON(m.std.Out, m.report)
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
		g := show.NewGrid("topic", "partition", "replicas", "becomes", "to copy")
		for _, move := range r.Moves {
			g.Add(move.Topic, int64(move.Partition), show.NodeList(move.From), show.NodeList(move.To), show.ByteSize(move.Bytes))
		}
		g.Print(w)
	}
	fmt.Fprintln(w, r.summary())
}

// maxPartitionsPerRequest keeps a request small enough for one entry of the controller's log.
const maxPartitionsPerRequest = 500

// begin sends the plan to the controller. The cluster then carries it out by itself.
func (m *mover) begin(ctx context.Context, moves []balance.Move) error {
	for start := 0; start < len(moves); start += maxPartitionsPerRequest {
		var req kadm.AlterPartitionAssignmentsReq
		for _, move := range moves[start:min(start+maxPartitionsPerRequest, len(moves))] {
			req.Assign(move.Topic, move.Number, move.To)
		}
		if err := m.assign(ctx, req); err != nil {
			return err
		}
	}
	return nil
}

// assign sends one request and returns the error of the first partition that has one.
func (m *mover) assign(ctx context.Context, req kadm.AlterPartitionAssignmentsReq) error {
	ctx, cancel := m.limited(ctx)
	defer cancel()
	resp, err := m.admin.AlterPartitionAssignments(ctx, req)
	if err != nil {
		return fmt.Errorf("reassign partitions: %w", err)
	}
	for _, p := range resp.Sorted() {
		if err := inspect.WithMessage(p.Err, p.ErrMessage); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) { // deleted since it was planned
			return fmt.Errorf("reassign %s-%d: %w", p.Topic, p.Partition, err)
		}
	}
	return nil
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
	ctx, cancel := m.limited(ctx)
	defer cancel()
	_, _ = m.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, set)
}
