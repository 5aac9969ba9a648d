package commands

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
)

type aclExplainCmd struct {
	connect.Connection
	cli.Format
	aclTargets
	Operation []string `placeholder:"OPERATION,..." help:"Operations to explain (default: all that the resource has)."`
}

// Help is shown below the flags.
func (c *aclExplainCmd) Help() string {
	return `Example:
  balsa acl explain --user alice --topic orders-eu
A consumer needs to read both its topics and its --group. Without ACLs, --cluster may allow some operations on topics
as well. A user with Create on the cluster may create any topic.`
}

// explainedOperation is the answer for one operation.
type explainedOperation struct {
	User      string `json:"user"`
	Operation string `json:"operation"`
	Resource  string `json:"resource"`
	Allowed   bool   `json:"allowed"`
	Why       string `json:"why"`
}

// Run decides with the cluster's ACLs and settings, as a broker does.
func (c *aclExplainCmd) Run(ctx context.Context, std *cli.Streams) error {
	resources := c.resources()
	if len(c.User) == 0 || len(resources) == 0 {
		return cli.Usagef("for example `balsa acl explain --user alice --topic orders`", "name a --user and a resource")
	}
	for _, resource := range resources {
		if resource.Pattern == kmsg.ACLResourcePatternTypePrefixed || resource.Name == acl.Wildcard {
			return cli.Usagef("", "%s %s: explain one name, not a pattern", operator.Word(resource.Type), resource)
		}
	}
	if len(c.Host) > 1 {
		return cli.Usagef("use a command for each address", "explain one --host, not several")
	}
	operations, err := parseOperations("--operation", c.Operation, resources)
	if err != nil {
		return err
	}
	hosts, err := c.hosts()
	if err != nil {
		return err
	}
	if strings.Contains(hosts[0], "/") {
		return cli.Usagef("", "--host %s: want one address, because the answer may differ within a subnet", hosts[0])
	}
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	authorizer, enforced, err := c.readAuthorizer(ctx, client)
	if err != nil {
		return err
	}
	if !enforced {
		fmt.Fprintln(std.Err, "this cluster enforces no ACLs: everybody may do everything; `authorize: true` turns them on")
	}
	answers := []explainedOperation{}
	for _, name := range c.principals() {
		who, err := acl.ParsePrincipal(name)
		if err != nil {
			return cli.Usagef("", "%w", err)
		}
		for _, resource := range resources {
			asked := operations
			if len(asked) == 0 {
				asked = acl.Operations(resource.Type)
			}
			for _, operation := range asked {
				decision := authorizer.Decide(who, hosts[0], operation, resource.Type, resource.Name)
				answers = append(answers, explainedOperation{
					who.Name, operator.Word(operation), operator.Word(resource.Type) + " " + resource.Name, decision.Allowed || !enforced, because(decision, operation),
				})
			}
		}
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, answers)
	}
	g := cli.NewGrid("user", "operation", "on", "answer", "because")
	for _, a := range answers {
		g.Add(a.User, a.Operation, a.Resource, map[bool]string{true: "allowed", false: "refused"}[a.Allowed], a.Why)
	}
	g.Print(std.Out)
	return nil
}

// because writes the reason of a decision.
func because(d acl.Decision, operation kmsg.ACLOperation) string {
	switch d.Reason {
	case acl.SuperUser:
		return "super users may do everything"
	case acl.NoBinding:
		if d.Allowed {
			return "there is no ACL for it, and allow-everyone-if-no-acl-found is on"
		}
		return "there is no ACL for it"
	case acl.ByBinding:
		text := operator.Sentence(d.Binding)
		if d.Binding.Operation != operation && d.Binding.Operation != kmsg.ACLOperationAll {
			text += ", which includes " + operator.Word(operation)
		}
		return text
	}
	return "no ACL allows this user to do it"
}

// readAuthorizer returns the ACLs and settings of the brokers, and whether they enforce ACLs. Other
// brokers than balsa's may hide their super users.
func (c *aclExplainCmd) readAuthorizer(ctx context.Context, client *kgo.Client) (*acl.Authorizer, bool, error) {
	bindings, err := c.Operator(client).ACLs(ctx)
	if err != nil {
		return nil, false, err
	}
	authorizer := &acl.Authorizer{Bindings: new(acl.Set).With(bindings...)}
	admin := kadm.NewClient(client)
	brokers, err := admin.ListBrokers(ctx)
	if err != nil || len(brokers) == 0 {
		return nil, false, cmp.Or(err, fmt.Errorf("the cluster names no broker"))
	}
	configs, err := admin.DescribeBrokerConfigs(ctx, brokers[0].NodeID)
	if err != nil {
		return nil, false, err
	}
	enforced := true
	for _, broker := range configs {
		for _, config := range broker.Configs {
			value := config.MaybeValue()
			switch config.Key {
			case "super.users":
				for text := range strings.SplitSeq(value, ";") {
					if who, err := acl.ParsePrincipal(strings.TrimSpace(text)); err == nil {
						authorizer.SuperUsers = append(authorizer.SuperUsers, who)
					}
				}
			case "allow.everyone.if.no.acl.found":
				authorizer.AllowIfNone, _ = strconv.ParseBool(value)
			case "authorizer.class.name":
				enforced = value != "" || config.Sensitive
			}
		}
	}
	return authorizer, enforced, nil
}
