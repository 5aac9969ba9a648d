// Package mirrorcmd has `balsa mirror`: the flags and the output of package mirror.
package mirrorcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/safetext"
	"balsa/protocol/client/mirror"
)

// Cmd is `balsa mirror`.
type Cmd struct {
	Run     runCmd     `cmd:"" help:"Copy topics and the offsets of groups from another cluster, and keep following it."`
	Status  statusCmd  `cmd:"" help:"Show how far the copy is behind its source."`
	Promote promoteCmd `cmd:"" help:"Make mirrors ordinary topics, which take writes."`
}

// clusters has the flags of both clusters. --brokers and its credentials are those of the target.
type clusters struct {
	connect.Connection
	From        []string `group:"Source" placeholder:"HOST:PORT" help:"Brokers of the source, comma separated."`
	FromConfig  string   `group:"Source" placeholder:"FILE" help:"Kafka's client.properties with TLS and login for the source."`
	FromProfile string   `group:"Source" placeholder:"NAME" help:"Profile of the source (default: the one with its address)."`
	Topics      []string `aliases:"topic" placeholder:"NAME" help:"Topics, or patterns such as 'pay-*'; comma separated."`
	Exclude     []string `placeholder:"NAME" help:"Topics or patterns to leave out."`
}

func (c *clusters) selection() mirror.Selection {
	return mirror.Selection{Include: c.Topics, Exclude: c.Exclude}
}

func (c *clusters) namesSource() bool {
	return len(c.From) > 0 || c.FromConfig != "" || c.FromProfile != ""
}

// dialTarget returns the configuration of a mirror without its source. The caller closes the client.
func (c *clusters) dialTarget(ctx context.Context, std *cli.Streams) (mirror.Config, error) {
	if err := c.selection().Check(); err != nil {
		return mirror.Config{}, cli.Usagef("patterns know * and ?, and are no regular expressions", "%w", err)
	}
	target, err := c.Dial(ctx)
	return mirror.Config{
		Target: target, Topics: c.selection(),
		Notify: func(text string) { fmt.Fprintf(std.Err, "note: %s\n", text) },
	}, err
}

// dialSource adds the source to a configuration. If neither a flag nor a file has its address, it takes the
// one from which the mirrors were made. The caller closes the client.
func (c *clusters) dialSource(ctx context.Context, config *mirror.Config) error {
	source := connect.Connection{
		Brokers: c.From, Timeout: c.Timeout, Network: c.Network,
		Credentials: connect.Credentials{Profile: c.FromProfile, CommandConfig: c.FromConfig, Second: true},
	}
	hasAddress := len(c.From) > 0
	if c.FromConfig != "" || c.FromProfile != "" {
		p, err := source.ProfileInUse()
		if err != nil {
			return aboutSource(err)
		}
		hasAddress = hasAddress || p != nil && len(p.Brokers) > 0
	}
	if !hasAddress {
		var err error
		if source.Brokers, err = c.findSource(ctx, config.Target); err != nil {
			return err
		}
	}
	id, err := source.Identity()
	if err != nil {
		return aboutSource(err)
	}
	config.Address = strings.Join(id.Brokers[:min(len(id.Brokers), 3)], ",")
	// A stored batch may be larger than anything that the source accepts today.
	config.Source, err = source.DialUser(ctx, id, kgo.BrokerMaxReadBytes(256<<20))
	return aboutSource(err)
}

// aboutSource corrects an error of package connect, which names the flags of the target.
func aboutSource(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	hint, code := cli.Explain(err)
	if code != cli.ExitUsage || strings.Contains(hint, "--") {
		hint = "--from names the source; its TLS and login come from --from-config FILE, " +
			"in the format of Kafka's client.properties"
	}
	text := strings.NewReplacer("--command-config", "--from-config", "--brokers", "--from").Replace(safetext.Error(err))
	return &cli.Error{Err: errors.New("the source: " + text), Hint: hint, Code: code}
}

// dialBoth is for the commands that also work without the source. The caller calls done.
func (c *clusters) dialBoth(ctx context.Context, std *cli.Streams) (config mirror.Config, done func(), err error) {
	if config, err = c.dialTarget(ctx, std); err != nil {
		return config, nil, err
	}
	done = func() { closeClients(&config) }
	err = c.dialSource(ctx, &config)
	if hint, code := cli.Explain(err); err != nil && code == cli.ExitUnreachable && config.Address != "" {
		cli.Warnf(std, "%v", err)
		fmt.Fprintf(std.Err, "hint: %s\n", hint)
		err = nil
	}
	if err != nil {
		done()
	}
	return config, done, err
}

func (c *clusters) findSource(ctx context.Context, target *kgo.Client) (brokers []string, _ error) {
	sources, err := mirror.Sources(ctx, target, c.selection())
	switch {
	case err != nil:
		return nil, err
	case len(sources) == 0:
		return nil, errNoMirrors
	case len(sources) > 1:
		return nil, cli.Usagef("choose one with --from",
			"the mirrors have several sources: %s", strings.Join(sources, " and "))
	}
	return strings.Split(sources[0], ","), nil
}

var errNoMirrors = cli.Failf(
	"--brokers names the target; `balsa mirror run --from ADDRESS` makes mirrors, or says why it cannot",
	"the target has no such mirror")

func closeClients(c *mirror.Config) {
	if c.Target.Close(); c.Source != nil {
		c.Source.Close()
	}
}
