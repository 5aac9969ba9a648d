// Package exchangecmd has the commands `balsa exchange`, `balsa policy` and `balsa import`. They
// parse flags and print results; the rules are in the packages routing and rabbitmq.
package exchangecmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/amqp"
	"balsa/protocol/client/operator"
	"balsa/protocol/client/rabbitmq"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// Cmd is `balsa exchange`.
type Cmd struct {
	Create   createCmd   `cmd:"" help:"Create an exchange."`
	List     listCmd     `cmd:"" help:"List exchanges."`
	Describe describeCmd `cmd:"" help:"Show an exchange with its bindings."`
	Bind     bindCmd     `cmd:"" help:"Route messages of an exchange to a queue, a stream or an exchange."`
	Unbind   unbindCmd   `cmd:"" help:"Remove a binding."`
	Delete   deleteCmd   `cmd:"" help:"Delete an exchange with its bindings."`
}

// shortString is a name or a routing key. It keeps bytes that are not UTF-8, which kong would replace.
type shortString string

// Decode implements [kong.MapperValue].
func (s *shortString) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("string")
	if *s = shortString(fmt.Sprint(token.Value)); len(*s) > amqp.MaxShortString {
		return fmt.Errorf("it has %d bytes, and AMQP allows %d", len(*s), amqp.MaxShortString)
	}
	return err
}

// oneExchange is embedded by the commands that name an exchange.
type oneExchange struct {
	connect.Connection
	Name  shortString `arg:"" help:"Name of the exchange."`
	VHost shortString `name:"vhost" default:"/" help:"Virtual host."`
}

func (c *oneExchange) name() routing.Name {
	return routing.Name{VHost: string(c.VHost), Name: string(c.Name)}
}

// argumentFlags is embedded by the commands that take a table of arguments.
type argumentFlags struct {
	Arg []string `sep:"none" placeholder:"NAME=VALUE" help:"An argument; may be repeated."`
}

const argumentHelp = `A value of --arg that is JSON has that type: 5 is a number, true a boolean and '"5"' a string.
Any other value is a string.`

func (f *argumentFlags) table() (amqp.Table, error) {
	table, err := rabbitmq.ParsePairs(f.Arg)
	if err != nil {
		return nil, cli.Usagef("for example --arg x-match=any", "--arg %w", err)
	}
	return table, nil
}

// session is a client, with the topology from before the command's changes.
type session struct {
	operator.Topology

	cluster *operator.Cluster
	queues  *queue.Queues
}

// withSession connects and calls run, within --timeout.
func withSession(ctx context.Context, c *connect.Connection, run func(context.Context, *session) error) error {
	return withSessionAround(ctx, c, nil, run)
}

// withSessionAround is withSession with only the entries that describe an exchange. nil reads all.
func withSessionAround(
	ctx context.Context, c *connect.Connection, exchange *routing.Name, run func(context.Context, *session) error,
) error {
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	cluster, queues := c.Operator(client), queue.New(client)
	var topology operator.Topology
	if exchange == nil {
		topology, err = cluster.Topology(ctx, queues)
	} else {
		topology, err = cluster.TopologyAround(ctx, queues, *exchange)
	}
	if err != nil {
		return err
	}
	return run(ctx, &session{topology, cluster, queues})
}

func (s *session) do(ctx context.Context, verb routing.Verb, entry routing.Entry) error {
	return withHint(s.cluster.AlterEntry(ctx, verb, entry))
}

// withHint adds a hint if err is the brokers' refusal of an entry. err may be nil.
func withHint(err error) error {
	refusal, refused := errors.AsType[*amqp.Error](err)
	if !refused {
		return err
	}
	hint := ""
	if refusal.Code == amqp.NotFound {
		hint = "`balsa exchange list` shows the exchanges, and `balsa topic list` the queues and streams"
	}
	return cli.Failf(hint, "%s", refusal.Text)
}

func noExchange(n routing.Name) error {
	return cli.Failf("`balsa exchange list` shows the exchanges of all virtual hosts", "%s", routing.NoExchange(n).Text)
}
