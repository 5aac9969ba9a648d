package commands

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
)

type aclCmd struct {
	Add     aclAddCmd     `cmd:"" help:"Allow users something, or deny it."`
	List    aclListCmd    `cmd:"" help:"List the ACLs."`
	Remove  aclRemoveCmd  `cmd:"" help:"Remove ACLs."`
	Explain aclExplainCmd `cmd:"" help:"Say why something is allowed or refused."`
}

// Help is shown below the commands.
func (c *aclCmd) Help() string {
	return `An ACL allows or denies a user an operation on a topic, a group, a transactional id or the cluster.
What no ACL allows is refused, except to super users. What one denies is refused, whatever others allow.

Names: orders is one topic, 'orders*' are all whose names begin with orders, '*' are all. Quote the star, or the
shell replaces it. The same goes for groups and transactional ids. The groups of queues are groups, too.`
}

// aclTargets are the flags that name users and resources.
type aclTargets struct {
	User            []string `sep:"none" placeholder:"NAME" help:"User; * stands for everybody. May be repeated."`
	Host            []string `placeholder:"IP" help:"Address or subnet that the user comes from (default: any)."`
	Topic           []string `placeholder:"NAME" help:"Topics, such as orders, 'orders*' or '*'."`
	Group           []string `placeholder:"NAME" help:"Consumer groups, share groups and streams groups."`
	TransactionalID []string `name:"transactional-id" placeholder:"NAME" help:"Transactional ids of producers."`
	Cluster         bool     `help:"The cluster itself: users, ACLs, configs of brokers, creating any topic."`
}

// resources returns the resources that the flags name.
func (t *aclTargets) resources() []operator.Resource {
	var found []operator.Resource
	for _, names := range []struct {
		kind  kmsg.ACLResourceType
		names []string
	}{
		{kmsg.ACLResourceTypeTopic, t.Topic},
		{kmsg.ACLResourceTypeGroup, t.Group},
		{kmsg.ACLResourceTypeTransactionalId, t.TransactionalID},
	} {
		for _, name := range names.names {
			found = append(found, operator.NewResource(names.kind, name))
		}
	}
	if t.Cluster {
		found = append(found, operator.NewResource(kmsg.ACLResourceTypeCluster, acl.ClusterName))
	}
	return found
}

// principals returns the users as Kafka writes them.
func (t *aclTargets) principals() []string {
	var found []string
	for _, user := range t.User {
		found = append(found, operator.Principal(user))
	}
	return found
}

func (t *aclTargets) hosts() ([]string, error) {
	for _, host := range t.Host {
		if err := acl.CheckHost(host); err != nil {
			return nil, cli.Usagef("", "--host %w", err)
		}
	}
	if len(t.Host) == 0 {
		return []string{acl.Wildcard}, nil
	}
	return t.Host, nil
}

// parseOperations reads the value of a flag, and checks that all resources have the operations.
func parseOperations(flag string, values []string, resources []operator.Resource) ([]kmsg.ACLOperation, error) {
	var operations []kmsg.ACLOperation
	for _, value := range values {
		operation, err := operator.ParseOperation(value)
		if err != nil {
			return nil, cli.Usagef("", "%s %w", flag, err)
		}
		for _, resource := range resources {
			if err := resource.Check(operation); err != nil {
				return nil, cli.Usagef("use a command for each type of resource, or --producer and --consumer",
					"%s %w", flag, err)
			}
		}
		operations = append(operations, operation)
	}
	return operations, nil
}

type aclAddCmd struct {
	connect.Connection
	cli.Format
	aclTargets
	Allow    []string `placeholder:"OPERATION,..." help:"Operations to allow: read, write, create, delete, alter, describe, alter-configs, describe-configs or all."`
	Deny     []string `placeholder:"OPERATION,..." help:"Operations to deny, even if another ACL allows them."`
	Producer bool     `help:"Allow what a producer needs on --topic, and on --transactional-id if it has one."`
	Consumer bool     `help:"Allow what a consumer needs on --topic and --group."`
	Worker   bool     `help:"Allow what a worker needs to receive and acknowledge messages of the queue --topic."`
	Force    bool     `help:"Add them even if a group, schedule or binding then stops, and loses messages."`
}

// Help is shown below the flags.
func (c *aclAddCmd) Help() string {
	return `Examples:
  balsa acl add --user alice --allow read,write --topic 'orders*'
  balsa acl add --user shop --producer --topic orders
  balsa acl add --user billing --consumer --topic orders --group billing
  balsa acl add --user mailer --worker --topic mail
  balsa acl add --user '*' --deny delete --topic '*'`
}

// bindings returns the ACLs that the flags ask for.
func (c *aclAddCmd) bindings() ([]acl.Binding, error) {
	if len(c.User) == 0 {
		return nil, cli.Usagef("write --user NAME, or --user '*' for everybody", "whom is it for?")
	}
	hosts, err := c.hosts()
	if err != nil {
		return nil, err
	}
	if (c.Producer || c.Consumer || c.Worker) && len(c.Topic) == 0 {
		return nil, cli.Usagef("", "--producer, --consumer and --worker need a --topic")
	}
	if c.Consumer != (len(c.Group) > 0) && len(c.Allow)+len(c.Deny) == 0 {
		return nil, cli.Usagef("", "--consumer needs the --group by which it reads, --producer and --worker need none")
	}
	grant := operator.Grant{
		Principals: c.principals(), Hosts: hosts, Resources: c.resources(), Producer: c.Producer, Consumer: c.Consumer, Worker: c.Worker,
	}
	if grant.Allow, err = parseOperations("--allow", c.Allow, grant.Resources); err != nil {
		return nil, err
	}
	if grant.Deny, err = parseOperations("--deny", c.Deny, grant.Resources); err != nil {
		return nil, err
	}
	wanted := grant.ACLs()
	if len(wanted) == 0 {
		return nil, cli.Usagef("see `balsa acl add --help`",
			"nothing to add: name operations with --allow or --deny, or a role such as --producer, "+
				"and resources such as --topic")
	}
	return wanted, nil
}

// Run adds the ACLs and prints them all, even if they existed before.
func (c *aclAddCmd) Run(ctx context.Context, std *cli.Streams) error {
	wanted, err := c.bindings()
	if err != nil {
		return err
	}
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	added, err := cluster.AddACLs(ctx, wanted, c.Force)
	if added == nil && !errors.As(err, new(*kerr.Error)) { // no answer, so there is no list to print
		return err
	}
	return errors.Join(printBindings(std, &c.Format, added, "added"), err)
}
