package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/inspect"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/server/acl"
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
	Host            []string `placeholder:"IP" help:"Address that the user comes from (default: any)."`
	Topic           []string `placeholder:"NAME" help:"Topics, such as orders, 'orders*' or '*'."`
	Group           []string `placeholder:"NAME" help:"Consumer groups, share groups and streams groups."`
	TransactionalID []string `name:"transactional-id" placeholder:"NAME" help:"Transactional ids of producers."`
	Cluster         bool     `help:"The cluster itself: users, ACLs, configs of brokers, creating any topic."`
}

// pattern is a resource or several, as ACLs name them.
type pattern struct {
	kind    kmsg.ACLResourceType
	pattern kmsg.ACLResourcePatternType
	name    string
}

func newPattern(kind kmsg.ACLResourceType, name string) pattern {
	if prefix, ok := strings.CutSuffix(name, acl.Wildcard); ok && prefix != "" {
		return pattern{kind, kmsg.ACLResourcePatternTypePrefixed, prefix}
	}
	return pattern{kind, kmsg.ACLResourcePatternTypeLiteral, name}
}

// String writes the name as the flags take it.
func (p pattern) String() string {
	if p.pattern == kmsg.ACLResourcePatternTypePrefixed {
		return p.name + acl.Wildcard
	}
	return p.name
}

// resources returns the resources that the flags name.
func (t *aclTargets) resources() []pattern {
	var found []pattern
	for _, names := range []struct {
		kind  kmsg.ACLResourceType
		names []string
	}{
		{kmsg.ACLResourceTypeTopic, t.Topic},
		{kmsg.ACLResourceTypeGroup, t.Group},
		{kmsg.ACLResourceTypeTransactionalId, t.TransactionalID},
	} {
		for _, name := range names.names {
			found = append(found, newPattern(names.kind, name))
		}
	}
	if t.Cluster {
		found = append(found, newPattern(kmsg.ACLResourceTypeCluster, acl.ClusterName))
	}
	return found
}

// principals returns the users as Kafka writes them.
func (t *aclTargets) principals() []string {
	var found []string
	for _, user := range t.User {
		found = append(found, acl.User(strings.TrimPrefix(user, "User:")).String())
	}
	return found
}

func (t *aclTargets) hosts() ([]string, error) {
	for _, host := range t.Host {
		if host != acl.Wildcard && net.ParseIP(host) == nil {
			return nil, exit.Usagef("", "--host %s: want an IP address", host)
		}
	}
	if len(t.Host) == 0 {
		return []string{acl.Wildcard}, nil
	}
	return t.Host, nil
}

// word writes an operation or a type of resource in small letters: describe-configs.
func word(name fmt.Stringer) string {
	return strings.ReplaceAll(strings.ToLower(name.String()), "_", "-")
}

// parseOperations reads the value of a flag, and checks that all resources have the operations.
func parseOperations(flag string, values []string, resources []pattern) ([]kmsg.ACLOperation, error) {
	var operations []kmsg.ACLOperation
	for _, value := range values {
		operation, err := kmsg.ParseACLOperation(value)
		if err != nil || operation == kmsg.ACLOperationAny {
			return nil, exit.Usagef("", "%s %s: want operations such as read, write, describe or all", flag, value)
		}
		for _, resource := range resources {
			if known := acl.Operations(resource.kind); operation != kmsg.ACLOperationAll && !slices.Contains(known, operation) {
				var names []string
				for _, each := range known {
					names = append(names, word(each))
				}
				return nil, exit.Usagef("use a command for each type of resource, or --producer and --consumer",
					"%s %s: a %s has only %s and all", flag, word(operation), word(resource.kind), strings.Join(names, ", "))
			}
		}
		operations = append(operations, operation)
	}
	return operations, nil
}

// describeBindings returns the ACLs of the cluster.
func describeBindings(ctx context.Context, client kmsg.Requestor) ([]acl.Binding, error) {
	request := kmsg.NewPtrDescribeACLsRequest()
	request.ResourceType, request.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	request.Operation, request.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	response, err := request.RequestWith(ctx, client)
	if err == nil {
		err = inspect.CodeError(response.ErrorCode, response.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("list the ACLs: %w", err)
	}
	set := new(acl.Set)
	var found []acl.Binding
	for _, resource := range response.Resources {
		for _, entry := range resource.ACLs {
			found = append(found, acl.Binding{
				Type: resource.ResourceType, Pattern: resource.ResourcePatternType, Name: resource.ResourceName, Principal: entry.Principal,
				Host: entry.Host, Operation: entry.Operation, Allow: entry.PermissionType == kmsg.ACLPermissionTypeAllow,
			})
		}
	}
	return slices.Collect(set.With(found...).All()), nil // in order
}

type aclAddCmd struct {
	connect.Connection
	show.Format
	aclTargets
	Allow    []string `placeholder:"OPERATION,..." help:"Operations to allow: read, write, create, delete, alter, describe, alter-configs, describe-configs or all."`
	Deny     []string `placeholder:"OPERATION,..." help:"Operations to deny, even if another ACL allows them."`
	Producer bool     `help:"Allow what a producer needs on --topic, and on --transactional-id if it has one."`
	Consumer bool     `help:"Allow what a consumer needs on --topic and --group."`
	Worker   bool     `help:"Allow what a worker needs to receive and acknowledge messages of the queue --topic."`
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
		return nil, exit.Usagef("write --user NAME, or --user '*' for everybody", "whom is it for?")
	}
	hosts, err := c.hosts()
	if err != nil {
		return nil, err
	}
	var wanted []acl.Binding
	add := func(resource pattern, allow bool, operations ...kmsg.ACLOperation) {
		for _, user := range c.principals() {
			for _, host := range hosts {
				for _, operation := range operations {
					wanted = append(wanted, acl.Binding{
						Type: resource.kind, Pattern: resource.pattern, Name: resource.name, Principal: user, Host: host, Operation: operation, Allow: allow,
					})
				}
			}
		}
	}
	if err := c.roles(add); err != nil {
		return nil, err
	}
	resources := c.resources()
	for flag, values := range map[string][]string{"--allow": c.Allow, "--deny": c.Deny} {
		operations, err := parseOperations(flag, values, resources)
		if err != nil {
			return nil, err
		}
		for _, resource := range resources {
			add(resource, flag == "--allow", operations...)
		}
	}
	if len(wanted) == 0 {
		return nil, exit.Usagef("see `balsa acl add --help`", "nothing to add: name operations with --allow or --deny, or a role such as --producer, and resources such as --topic")
	}
	set := new(acl.Set)
	return slices.Collect(set.With(wanted...).All()), nil // each once, in order
}

// roles adds the ACLs of producers and consumers, which are those of kafka-acls, and of workers.
func (c *aclAddCmd) roles(add func(resource pattern, allow bool, operations ...kmsg.ACLOperation)) error {
	if (c.Producer || c.Consumer || c.Worker) && len(c.Topic) == 0 {
		return exit.Usagef("", "--producer, --consumer and --worker need a --topic")
	}
	if c.Consumer != (len(c.Group) > 0) && len(c.Allow)+len(c.Deny) == 0 {
		return exit.Usagef("", "--consumer needs the --group by which it reads, --producer and --worker need none")
	}
	for _, resource := range c.resources() {
		switch {
		case c.Producer && resource.kind == kmsg.ACLResourceTypeTopic:
			add(resource, true, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe, kmsg.ACLOperationCreate)
		case c.Producer && resource.kind == kmsg.ACLResourceTypeTransactionalId:
			add(resource, true, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe)
		}
		if c.Worker && resource.kind == kmsg.ACLResourceTypeTopic {
			add(resource, true, kmsg.ACLOperationRead, kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs)
			group := resource
			group.kind = kmsg.ACLResourceTypeGroup // has the name of the queue, and configs that name its subscriptions
			add(group, true, kmsg.ACLOperationRead, kmsg.ACLOperationDescribeConfigs)
		}
		switch {
		case c.Consumer && resource.kind == kmsg.ACLResourceTypeTopic:
			add(resource, true, kmsg.ACLOperationRead, kmsg.ACLOperationDescribe)
		case c.Consumer && resource.kind == kmsg.ACLResourceTypeGroup:
			add(resource, true, kmsg.ACLOperationRead)
		}
	}
	return nil
}

// Run adds the ACLs and prints them all, even if they existed before.
func (c *aclAddCmd) Run(ctx context.Context, std *stdio.Streams) error {
	wanted, err := c.bindings()
	if err != nil {
		return err
	}
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	request := kmsg.NewPtrCreateACLsRequest()
	for _, b := range wanted {
		creation := kmsg.NewCreateACLsRequestCreation()
		creation.ResourceType, creation.ResourcePatternType, creation.ResourceName = b.Type, b.Pattern, b.Name
		creation.Principal, creation.Host, creation.Operation = b.Principal, b.Host, b.Operation
		creation.PermissionType = permission(b)
		request.Creations = append(request.Creations, creation)
	}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if len(response.Results) != len(wanted) {
		return errors.New("the cluster's answer does not match the request")
	}
	var failed error
	var added []acl.Binding
	for i, result := range response.Results {
		if err := inspect.CodeError(result.ErrorCode, result.ErrorMessage); err != nil {
			failed = errors.Join(failed, fmt.Errorf("add %q: %w", describe(wanted[i]), err))
			continue
		}
		added = append(added, wanted[i])
	}
	return errors.Join(printBindings(std, &c.Format, added, "added"), failed)
}

func permission(b acl.Binding) kmsg.ACLPermissionType {
	if b.Allow {
		return kmsg.ACLPermissionTypeAllow
	}
	return kmsg.ACLPermissionTypeDeny
}
