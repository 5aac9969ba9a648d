package commands

import (
	"context"
	"encoding/json/v2"
	"os"
	"slices"
	"strconv"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/jsonform"
	"balsa/protocol/client/operator"
)

type topicReassignCmd struct {
	moving
	Names    []string `arg:"" optional:"" name:"name" help:"Topics; with --file none."`
	Nodes    []string `short:"n" sep:"none" placeholder:"[PARTITION=]ID,ID" help:"Nodes of a partition, or of all partitions, the preferred leader first; may be repeated."`
	Replicas int      `short:"r" placeholder:"N" help:"New number of replicas. They are spread evenly over the nodes."`
	File     string   `type:"existingfile" placeholder:"PATH" help:"File with the new replicas, in the format of kafka-reassign-partitions."`
	Cancel   bool     `help:"Cancel the moves and restore the former replicas; without topics, of all partitions that are moving."`
	List     bool     `help:"List the partitions that are moving."`
}

// Help is shown below the flags.
func (c *topicReassignCmd) Help() string {
	return `For example:
  balsa topic reassign orders --nodes 0=1,2,3 --nodes 1=2,3,4
  balsa topic reassign orders --replicas 5 --plan
  balsa topic reassign --list
  balsa topic reassign orders --cancel`
}

// Run does one of the things that the flags ask for.
func (c *topicReassignCmd) Run(ctx context.Context, std *cli.Streams) error {
	if err := c.check(); err != nil {
		return err
	}
	return c.withMover(ctx, std, func(m *mover) error {
		switch {
		case c.List:
			return c.list(ctx, m)
		case c.Cancel:
			return c.cancel(ctx, m)
		}
		layout, err := m.layout(ctx)
		if err != nil {
			return err
		}
		moves, err := c.plan(layout)
		if err != nil {
			return c.explain(ctx, m, err)
		}
		if slices.ContainsFunc(moves, func(m operator.Move) bool { return len(m.To) == 2 && len(m.From) != 2 }) {
			cli.WarnOfTwoReplicas(std, 2)
		}
		return m.move(ctx, layout, moves)
	})
}

// explain replaces the error about an exclusive queue, which the layout lacks.
func (c *topicReassignCmd) explain(ctx context.Context, m *mover, err error) error {
	ctx, cancel := m.limited(ctx)
	defer cancel()
	exclusive := m.cluster.ExclusiveQueues(ctx)
	if i := slices.IndexFunc(c.Names, func(name string) bool { return exclusive[name] }); i >= 0 {
		return cli.Failf("", "%s is an exclusive queue, which stays on the node of its connection", c.Names[i])
	}
	return err
}

func (c *topicReassignCmd) check() error {
	const hint = "see `balsa topic reassign --help`"
	ways := 0
	for _, chosen := range []bool{len(c.Nodes) > 0, c.Replicas != 0, c.File != "", c.Cancel, c.List} {
		if chosen {
			ways++
		}
	}
	switch {
	case ways != 1:
		return cli.Usagef(hint, "give one of --nodes, --replicas, --file, --cancel and --list")
	case c.Replicas < 0:
		return cli.Usagef(hint, "--replicas must be 1 or more")
	case c.File != "" && len(c.Names) > 0:
		return cli.Usagef(hint, "--file and topic names exclude each other")
	case (len(c.Nodes) > 0 || c.Replicas > 0) && len(c.Names) == 0:
		return cli.Usagef(hint, "name a topic")
	}
	return nil
}

// plan returns the moves that the flags ask for.
func (c *topicReassignCmd) plan(layout *operator.Layout) ([]operator.Move, error) {
	wanted := map[operator.Partition][]int32{}
	switch {
	case c.File != "":
		if err := readReassignment(c.File, wanted); err != nil {
			return nil, err
		}
	case c.Replicas > 0:
		return c.resized(layout)
	default:
		for _, assignment := range c.Nodes {
			if err := c.assigned(layout, assignment, wanted); err != nil {
				return nil, err
			}
		}
	}
	var moves []operator.Move
	for _, p := range layout.Partitions {
		key := operator.Partition{Topic: p.Topic, Number: p.Number}
		if to, ok := wanted[key]; ok && !slices.Equal(to, p.Replicas) {
			moves = append(moves, operator.Move{Topic: p.Topic, Number: p.Number, From: p.Replicas, To: to})
		}
		delete(wanted, key)
	}
	for key := range wanted {
		return nil, cli.Failf("list the topics with `balsa topic list`",
			"there is no partition %d of topic %s", key.Number, key.Topic)
	}
	return moves, nil
}

// assigned parses one value of --nodes.
func (c *topicReassignCmd) assigned(layout *operator.Layout, assignment string, wanted map[operator.Partition][]int32) error {
	list, number := assignment, -1
	if partition, nodes, ok := strings.Cut(assignment, "="); ok {
		n, err := strconv.Atoi(partition)
		if err != nil || n < 0 {
			return cli.Usagef("for example --nodes 0=1,2,3", "%q is not the number of a partition", partition)
		}
		list, number = nodes, n
	}
	var nodes []int32
	for item := range strings.SplitSeq(list, ",") {
		id, err := strconv.ParseInt(strings.TrimSpace(item), 10, 32)
		if err != nil {
			return cli.Usagef("for example --nodes 1,2,3", "%q is not the id of a node", item)
		}
		nodes = append(nodes, int32(id))
	}
	for _, name := range c.Names {
		if number >= 0 {
			wanted[operator.Partition{Topic: name, Number: int32(number)}] = nodes
			continue
		}
		found := false
		for _, p := range layout.Partitions {
			if p.Topic == name {
				wanted[operator.Partition{Topic: name, Number: p.Number}], found = nodes, true
			}
		}
		if !found {
			return cli.Failf("list the topics with `balsa topic list`", "topic %s does not exist", name)
		}
	}
	return nil
}

// resized plans the moves for --replicas.
func (c *topicReassignCmd) resized(layout *operator.Layout) ([]operator.Move, error) {
	for _, name := range c.Names {
		if !slices.ContainsFunc(layout.Partitions, func(p operator.Assignment) bool { return p.Topic == name }) {
			return nil, cli.Failf("list the topics with `balsa topic list`", "topic %s does not exist", name)
		}
	}
	moves, err := operator.PlanResize(layout.Brokers, layout.Partitions, c.Names, c.Replicas)
	if err != nil {
		return nil, cli.Failf("see `balsa cluster status`", "%w", err)
	}
	return moves, nil
}

// reassignmentFile is the format of kafka-reassign-partitions; it has more fields, which concern
// log directories.
type reassignmentFile struct {
	Version    int `json:"version"`
	Partitions []struct {
		Topic     string  `json:"topic"`
		Partition int32   `json:"partition"`
		Replicas  []int32 `json:"replicas"`
	} `json:"partitions"`
}

func readReassignment(path string, wanted map[operator.Partition][]int32) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return cli.Usagef("", "read reassignment: %w", err)
	}
	var file reassignmentFile
	if err := json.Unmarshal(text, &file, jsonform.Lenient); err != nil {
		return cli.Usagef("it is the format of kafka-reassign-partitions", "read reassignment %s: %w", path, err)
	}
	if file.Version != 1 {
		return cli.Usagef(`the file begins with {"version": 1, "partitions": [...]}`,
			"%s has version %d, not 1", path, file.Version)
	}
	for _, p := range file.Partitions {
		key := operator.Partition{Topic: p.Topic, Number: p.Partition}
		if _, twice := wanted[key]; twice || len(p.Replicas) == 0 {
			return cli.Usagef("", "%s: partition %s is listed twice or has no replicas", path, key)
		}
		wanted[key] = p.Replicas
	}
	return nil
}

// moves returns the partitions that are moving, of the named topics or of all.
func (c *topicReassignCmd) moves(ctx context.Context, m *mover) ([]operator.Moving, error) {
	all, err := m.listed(ctx)
	if err != nil {
		return nil, err
	}
	moves := []operator.Moving{}
	for _, p := range all.Partitions() {
		if len(c.Names) == 0 || slices.Contains(c.Names, p.Topic) {
			moves = append(moves, all[p])
		}
	}
	return moves, nil
}

func (c *topicReassignCmd) list(ctx context.Context, m *mover) error {
	moves, err := c.moves(ctx, m)
	if err != nil {
		return err
	}
	if c.JSON() {
		return cli.PrintJSON(m.std.Out, moves)
	}
	if len(moves) == 0 {
		m.say("nothing is moving")
		return nil
	}
	g := cli.NewGrid("topic", "partition", "replicas", "adding", "removing")
	for _, p := range moves {
		g.Add(p.Topic, int64(p.Partition), cli.NodeList(p.Replicas), cli.NodeList(p.Adding), cli.NodeList(p.Removing))
	}
	g.Print(m.std.Out)
	return nil
}

// cancel cancels the moves, and waits until the partitions have their former replicas.
func (c *topicReassignCmd) cancel(ctx context.Context, m *mover) error {
	moves, err := c.moves(ctx, m)
	if err != nil {
		return err
	}
	var cancels []operator.Move
	m.report = moveReport{State: "planned", Moves: []plannedMove{}}
	for _, p := range moves {
		cancels = append(cancels, operator.Move{Topic: p.Topic, Number: p.Partition})
		m.report.Moves = append(m.report.Moves, plannedMove{Topic: p.Topic, Partition: p.Partition, From: p.Replicas, To: p.Former()})
	}
	m.report.Partitions = len(moves)
	if c.Plan {
		return m.print()
	}
	if len(moves) == 0 {
		m.say("nothing is moving")
	} else if err := m.cluster.Move(ctx, cancels); err != nil {
		return err
	}
	return m.finish(ctx)
}
