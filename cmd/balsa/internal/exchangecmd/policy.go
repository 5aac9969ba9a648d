package exchangecmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/amqp"
	"balsa/protocol/client/operator"
	"balsa/protocol/client/rabbitmq"
	"balsa/protocol/rules/routing"
)

// Policy is `balsa policy`.
type Policy struct {
	Set    policySetCmd    `cmd:"" help:"Create or replace a policy."`
	List   policyListCmd   `cmd:"" help:"List policies."`
	Delete policyDeleteCmd `cmd:"" help:"Delete a policy."`
}

// onePolicy is embedded by the commands that name a policy.
type onePolicy struct {
	connect.Connection
	Name     shortString `arg:"" help:"Name of the policy."`
	VHost    shortString `name:"vhost" default:"/" help:"Virtual host."`
	Operator bool        `help:"An operator policy, whose limits hold beside those of the ordinary one."`
}

func (c *onePolicy) policy() *routing.Policy {
	return &routing.Policy{Name: routing.Name{VHost: string(c.VHost), Name: string(c.Name)}, Operator: c.Operator}
}

type policySetCmd struct {
	onePolicy
	Pattern    string `arg:"" help:"Regular expression for the names of queues and exchanges."`
	Definition string `arg:"" help:"Keys and values in JSON, such as {\"max-length\": 1000}."`
	ApplyTo    string `default:"all" help:"all, exchanges, queues, classic_queues, quorum_queues or streams."`
	Priority   int64  `placeholder:"N" help:"Of the policies that match, only the highest one applies."`
	DryRun     bool   `help:"Count the queues and exchanges that it would apply to, and change nothing."`
}

// Help is shown below the flags.
func (c *policySetCmd) Help() string {
	return `The arguments are those of rabbitmqctl set_policy. The policy applies at once to the queues and exchanges
that were declared over AMQP or imported, and to later ones. A lower limit of length removes messages.
message-ttl holds only for the messages that arrive afterwards, from any sender.

Keys: dead-letter-exchange, dead-letter-routing-key, message-ttl, expires, max-length, max-length-bytes,
overflow, delivery-limit, consumer-timeout and alternate-exchange; for streams max-age,
max-length-bytes and stream-max-segment-size-bytes. As in RabbitMQ, a classic queue skips a policy
that has delivery-limit.`
}

func (c *policySetCmd) parse() (*routing.Policy, error) {
	var definition rabbitmq.Arguments
	if err := definition.UnmarshalJSON([]byte(c.Definition)); err != nil || len(definition) == 0 {
		return nil, cli.Usagef(`for example '{"max-length": 1000}'`,
			"the definition %q is no JSON object with keys", c.Definition)
	}
	p := c.policy()
	p.Pattern, p.ApplyTo, p.Priority, p.Definition = c.Pattern, c.ApplyTo, c.Priority, amqp.Table(definition)
	for _, f := range p.Definition {
		if !routing.IsPolicyKey(f.Name) {
			return nil, cli.Usagef("`balsa policy set --help` lists the keys", "policies have no key %q", f.Name)
		}
	}
	if err := p.Check(); err != nil {
		return nil, cli.Usagef("", "%s", err.Text)
	}
	return p, nil
}

// Run stores the policy.
func (c *policySetCmd) Run(ctx context.Context, std *cli.Streams) error {
	p, err := c.parse()
	if err != nil {
		return err
	}
	return withSession(ctx, &c.Connection, func(ctx context.Context, s *session) error {
		plan, refused := routing.State{Topology: s.Topology.Topology}.Decide(routing.Operation{Entry: p})
		if refused != nil {
			return cli.Failf("", "%s", refused.Text)
		}
		verb := "would set"
		if !c.DryRun {
			if verb, err = "set", s.do(ctx, routing.Declare, p); err != nil {
				return err
			}
		}
		for _, change := range plan.Changes {
			s.Topology.Topology = s.Apply(change)
		}
		policies := s.DescribePolicies()
		d := policies[slices.IndexFunc(policies, func(d operator.Policy) bool {
			return d.VHost == p.Name.VHost && d.Name == p.Name.Name && d.Operator == p.Operator
		})]
		fmt.Fprintf(std.Out, "%s %s: it applies to %s and %s\n", verb, p,
			human.Plural(d.Queues, "queue"), human.Plural(d.Exchanges, "exchange"))
		warnOfAlterations(std, p, plan.Governed)
		if ignored := slices.Concat(d.Ignored.Missed, d.Ignored.Harmless); len(ignored) > 0 {
			cli.Warnf(std, "no effect in balsa: %s", strings.Join(ignored, ", "))
		}
		return nil
	})
}

// warnOfAlterations names the first queue in which an alteration overrides a key of a policy.
func warnOfAlterations(std *cli.Streams, p *routing.Policy, queues []*routing.Queue) {
	for _, q := range queues {
		for _, s := range q.Settings() {
			_, altered := q.Alteration(s)
			_, has := p.Definition.Get(s.PolicyKey())
			if has && altered && !p.Operator && q.Applied.Policy == p.Name.Name {
				cli.Warnf(std, "%s does not hold where %s was altered, as in %s: `balsa queue describe` shows the "+
					"source of each value", s.PolicyKey(), s.Config, q.Name.AsQueue())
				return
			}
		}
	}
}

type policyListCmd struct {
	connect.Connection
	cli.Format
	VHost shortString `name:"vhost" placeholder:"NAME" help:"Virtual host (default: all)."`
}

// Run lists the policies by virtual host and priority.
func (c *policyListCmd) Run(ctx context.Context, std *cli.Streams) error {
	return withSession(ctx, &c.Connection, func(_ context.Context, s *session) error {
		all := slices.DeleteFunc(s.DescribePolicies(), func(p operator.Policy) bool {
			return c.VHost != "" && p.VHost != string(c.VHost)
		})
		if c.JSON() {
			return cli.PrintJSON(std.Out, all)
		} else if len(all) == 0 {
			fmt.Fprintln(std.Err, "no policies; create one with `balsa policy set`")
			return nil
		}
		g := cli.NewGrid("vhost", "name", "kind", "priority", "pattern", "apply to", "queues", "exchanges", "keys")
		for _, p := range all {
			g.Add(p.VHost, p.Name, p.Kind(), p.Priority, cmp.Or(p.Pattern, `""`), p.ApplyTo, p.Queues, p.Exchanges,
				operator.Arguments(p.Definition))
		}
		g.Print(std.Out)
		return nil
	})
}

type policyDeleteCmd struct {
	onePolicy
	IfExists bool `help:"Succeed if the policy is not there."`
}

// Help is shown below the flags.
func (c *policyDeleteCmd) Help() string {
	return "Its queues and exchanges get the matching policy with the next priority, or none."
}

// Run deletes the policy.
func (c *policyDeleteCmd) Run(ctx context.Context, std *cli.Streams) error {
	return withSession(ctx, &c.Connection, func(ctx context.Context, s *session) error {
		p := c.policy()
		if !s.Has(p) && c.IfExists {
			fmt.Fprintf(std.Out, "%s does not exist\n", p)
			return nil
		} else if !s.Has(p) {
			return cli.Failf("`balsa policy list` shows the policies of all virtual hosts", "no %s", p)
		}
		if err := s.do(ctx, routing.Delete, p); err != nil {
			return err
		}
		fmt.Fprintf(std.Out, "deleted %s\n", p)
		return nil
	})
}
