package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
)

// printBindings prints ACLs. ACLs that differ only in their operation share a row.
func printBindings(std *cli.Streams, out *cli.Format, bindings []acl.Binding, title string) error {
	rows := operator.Rules(bindings)
	if out.JSON() {
		return cli.PrintJSON(std.Out, rows)
	}
	if len(rows) == 0 {
		return nil
	}
	if title != "" {
		fmt.Fprintf(std.Out, "%s %s:\n", title, human.Plural(int64(len(bindings)), "ACL"))
	}
	g := cli.NewGrid("user", "rule", "operations", "on", "name", "from")
	for _, row := range rows {
		g.Add(row.User(), row.Permission, strings.Join(row.Operations, ", "), row.Type, row.Resource(), row.Host)
	}
	g.Print(std.Out)
	return nil
}

type aclListCmd struct {
	connect.Connection
	cli.Format
	aclTargets
}

// Help is shown below the flags.
func (c *aclListCmd) Help() string {
	return `The flags choose the ACLs that matter for a user or a resource:
  balsa acl list --user alice        what is said about alice or everybody
  balsa acl list --topic orders-eu   also the ACLs of 'orders*' and '*'`
}

// Run lists the ACLs.
func (c *aclListCmd) Run(ctx context.Context, std *cli.Streams) error {
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	bindings, err := cluster.ACLs(ctx)
	if err != nil {
		return err
	}
	bindings = slices.DeleteFunc(bindings, func(b acl.Binding) bool { return !c.concerns(b) })
	if len(bindings) == 0 && !c.JSON() {
		fmt.Fprintln(std.Err, "no ACLs; `balsa acl add` makes some")
	}
	for _, note := range operator.IneffectiveACLs(bindings) {
		fmt.Fprintln(std.Err, note)
	}
	return printBindings(std, &c.Format, bindings, "")
}

// concerns reports whether an ACL matters for the users and resources of the flags.
func (t *aclTargets) concerns(b acl.Binding) bool {
	users := t.principals()
	if len(users) > 0 && !slices.Contains(users, b.Principal) && b.Principal != acl.User(acl.Wildcard).String() {
		return false
	}
	if len(t.Host) > 0 && !slices.ContainsFunc(t.Host, b.CoversHost) {
		return false
	}
	resources := t.resources()
	return len(resources) == 0 || slices.ContainsFunc(resources, func(r operator.Resource) bool {
		filter := acl.Filter{
			Type: r.Type, Name: &r.Name, Pattern: kmsg.ACLResourcePatternTypeMatch, Operation: kmsg.ACLOperationAny,
			Permission: kmsg.ACLPermissionTypeAny,
		}
		return filter.Matches(b)
	})
}

type aclRemoveCmd struct {
	connect.Connection
	cli.Format
	aclTargets
	Allow []string `placeholder:"OPERATION,..." help:"Only ACLs that allow these operations."`
	Deny  []string `placeholder:"OPERATION,..." help:"Only ACLs that deny these operations."`
	All   bool     `help:"Remove all ACLs of the cluster."`
	Force bool     `help:"Remove them even if a group, schedule or binding then stops, and loses messages."`
}

// Help is shown below the flags.
func (c *aclRemoveCmd) Help() string {
	return `Removes the ACLs that fit all flags, with just these names: --topic 'orders*' does not remove those of orders.
  balsa acl remove --user alice
  balsa acl remove --user alice --allow write --topic 'orders*'`
}

// Run removes the ACLs and prints them.
func (c *aclRemoveCmd) Run(ctx context.Context, std *cli.Streams) error {
	resources := c.resources()
	if len(resources)+len(c.User)+len(c.Host)+len(c.Allow)+len(c.Deny) == 0 && !c.All {
		return cli.Usagef("name a --user or a resource such as --topic; --all removes all ACLs", "which ACLs?")
	}
	allow, err := parseOperations("--allow", c.Allow, nil)
	if err != nil {
		return err
	}
	deny, err := parseOperations("--deny", c.Deny, nil)
	if err != nil {
		return err
	}
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	bindings, err := cluster.ACLs(ctx)
	if err != nil {
		return err
	}
	users := c.principals()
	bindings = slices.DeleteFunc(bindings, func(b acl.Binding) bool {
		fits := (len(users) == 0 || slices.Contains(users, b.Principal)) &&
			(len(c.Host) == 0 || slices.ContainsFunc(c.Host, b.HasHost)) &&
			(len(resources) == 0 || slices.Contains(resources, operator.ResourceOf(b))) &&
			(len(allow)+len(deny) == 0 || b.Allow && slices.Contains(allow, b.Operation) || !b.Allow && slices.Contains(deny, b.Operation))
		return !fits
	})
	if len(bindings) == 0 {
		return cli.Failf("`balsa acl list` shows what there is", "no ACL fits")
	}
	removed, err := cluster.RemoveACLs(ctx, bindings, c.Force)
	return errors.Join(printBindings(std, &c.Format, removed, "removed"), err)
}
