// Package exchangecmd has the commands `balsa exchange`, `balsa policy` and `balsa import`. They
// parse flags and print results; the rules are in the packages routing and rabbitmq.
package exchangecmd

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/amqp"
	"balsa/internal/client/operator"
	"balsa/internal/client/rabbitmq"
	"balsa/internal/rules/routing"
	"balsa/protocol/queue"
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
	fields := map[string]any{}
	for _, pair := range f.Arg {
		name, value, ok := strings.Cut(pair, "=")
		if _, twice := fields[name]; !ok || twice {
			return nil, cli.Usagef("for example --arg x-match=any", "--arg %q: want NAME=VALUE, each name once", pair)
		}
		if fields[name] = value; json.Valid([]byte(value)) {
			fields[name] = json.RawMessage(value)
		}
	}
	var table rabbitmq.Arguments
	text, err := json.Marshal(fields)
	if err == nil {
		err = table.UnmarshalJSON(text)
	}
	if err != nil {
		return nil, cli.Usagef("", "--arg: %w", err)
	}
	return amqp.Table(table), nil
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
	results, err := s.cluster.AlterTopology(ctx, routing.Operation{Verb: verb, Entry: entry})
	if err != nil || results[0] == nil {
		return err
	}
	hint := ""
	if results[0].Code == amqp.NotFound {
		hint = "`balsa exchange list` shows the exchanges, and `balsa topic list` the queues and streams"
	}
	if _, isPolicy := entry.(*routing.Policy); isPolicy && routing.LacksPolicies(results[0]) {
		return cli.Failf("upgrade all nodes", "policies need release 0.5 on every node")
	}
	return cli.Failf(hint, "%s", results[0].Text)
}

func noExchange(n routing.Name) error {
	return cli.Failf("`balsa exchange list` shows the exchanges of all virtual hosts", "%s", routing.NoExchange(n).Text)
}
