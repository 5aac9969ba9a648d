package exchangecmd

import (
	"context"
	"fmt"
	"os"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/rabbitmq"
	"balsa/protocol/queue"
)

// ImportCmd is `balsa import rabbitmq`.
type ImportCmd struct {
	connect.Connection
	cli.Format
	File   string      `arg:"" help:"Exported definitions in JSON; - is standard input."`
	VHost  shortString `name:"vhost" placeholder:"NAME" help:"Import only this virtual host."`
	DryRun bool        `help:"Compare with the cluster, and change nothing. Rights and limits are not checked."`
}

// Help is shown below the flags.
func (c *ImportCmd) Help() string {
	return "The file comes from `rabbitmqctl export_definitions` or the management UI. " + `It has no messages.
The export of a single virtual host goes to --vhost, or else to the one that it names, or else to /.
rabbitmqctl does not export internal exchanges; the management UI does.

The command creates exchanges, queues, bindings and policies. It names everything that it leaves out,
such as the temporary queues of connected clients. It can be repeated: it deletes nothing, and says which
policies it replaces. It refuses one that could make a queue discard the messages that it has. The exit
code is 1 if something is refused.`
}

// Run imports the file.
func (c *ImportCmd) Run(ctx context.Context, std *cli.Streams) error {
	plan, err := cli.Interruptible(ctx, func() (*rabbitmq.Plan, error) { return c.read(std) })
	if err != nil {
		return cli.Usagef("", "read the definitions: %w", err)
	}
	client, err := c.Dial(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	result, err := plan.Import(ctx, c.Operator(client), queue.New(client), c.DryRun)
	if err != nil {
		return err
	}
	if c.JSON() {
		err = cli.PrintJSON(std.Out, result)
	} else {
		printResult(std, result)
	}
	if n := len(result.Failed); n > 0 {
		return cli.Failf("remove the causes, and run the command again",
			"%s cannot be imported", human.Plural(int64(n), "definition"))
	}
	return err
}

func (c *ImportCmd) read(std *cli.Streams) (*rabbitmq.Plan, error) {
	input := std.In
	if c.File != "-" {
		file, err := os.Open(c.File)
		if err != nil {
			return nil, err
		}
		defer func() { _ = file.Close() }()
		input = file
	}
	return rabbitmq.Read(input, rabbitmq.Options{VHost: string(c.VHost)})
}

func printResult(std *cli.Streams, r *rabbitmq.Result) {
	verb := "imported"
	if r.DryRun {
		verb = "would import"
	}
	fmt.Fprintf(std.Out, "%s %s, %s and %s (%d new)\n", verb, human.Plural(r.Exchanges, "exchange"),
		human.Plural(r.Queues, "queue"), human.Plural(r.Bindings, "binding"), r.New)
	if r.Policies > 0 {
		fmt.Fprintf(std.Out, "policies: %d\n", r.Policies)
	}
	printEach := func(label string, lines []string) {
		for _, line := range lines {
			fmt.Fprintf(std.Out, "%s: %s\n", label, line)
		}
	}
	printEach("changed", r.Changed)
	printEach("left out", r.LeftOut)
	printEach("note", r.Notes)
	printEach("failed", r.Failed)
}
