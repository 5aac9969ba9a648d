package main

import (
	"context"
	"errors"
	"fmt"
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

// describe writes an ACL as a sentence: alice may read topic orders.
func describe(b acl.Binding) string {
	who, verb := strings.TrimPrefix(b.Principal, "User:"), " may "
	if !b.Allow {
		verb = " may not "
	}
	switch {
	case who == acl.Wildcard && b.Allow:
		who = "everybody"
	case who == acl.Wildcard:
		who, verb = "nobody", " may "
	}
	what := word(b.Type) + " " + pattern{b.Type, b.Pattern, b.Name}.String()
	switch {
	case b.Type == kmsg.ACLResourceTypeCluster:
		what = "the cluster"
	case b.Name == acl.Wildcard:
		what = "any " + word(b.Type)
	}
	if b.Host != acl.Wildcard {
		what += " from " + b.Host
	}
	operation := word(b.Operation)
	if b.Operation == kmsg.ACLOperationAll {
		operation = "do everything with"
	}
	return who + verb + operation + " " + what
}

// listedACL is the ACLs of one user on one resource.
type listedACL struct {
	Principal  string   `json:"principal"`
	Permission string   `json:"permission"`
	Operations []string `json:"operations"`
	Type       string   `json:"resource_type"`
	Pattern    string   `json:"pattern_type"`
	Name       string   `json:"resource_name"`
	Host       string   `json:"host"`
}

// printBindings prints ACLs, those that differ only in their operation in one row.
func printBindings(std *stdio.Streams, out *show.Format, bindings []acl.Binding, title string) error {
	rows := []listedACL{}
	for _, b := range bindings {
		row := listedACL{b.Principal, word(permission(b)), []string{word(b.Operation)}, word(b.Type), word(b.Pattern), b.Name, b.Host}
		i := slices.IndexFunc(rows, func(other listedACL) bool {
			return other.Principal == row.Principal && other.Permission == row.Permission && other.Type == row.Type &&
				other.Pattern == row.Pattern && other.Name == row.Name && other.Host == row.Host
		})
		if i < 0 {
			rows = append(rows, row)
		} else {
			rows[i].Operations = append(rows[i].Operations, row.Operations...)
		}
	}
	if out.JSON() {
		return show.JSON(std.Out, rows)
	}
	if len(rows) == 0 {
		return nil
	}
	if title != "" {
		fmt.Fprintf(std.Out, "%s %s:\n", title, show.Plural(int64(len(bindings)), "ACL"))
	}
	g := show.NewGrid("user", "rule", "operations", "on", "name", "from")
	for _, row := range rows {
		name := row.Name
		if row.Pattern == word(kmsg.ACLResourcePatternTypePrefixed) {
			name += acl.Wildcard
		}
		g.Add(strings.TrimPrefix(row.Principal, "User:"), row.Permission, strings.Join(row.Operations, ", "), row.Type, name, row.Host)
	}
	g.Print(std.Out)
	return nil
}

type aclListCmd struct {
	connect.Connection
	show.Format
	aclTargets
}

// Help is shown below the flags.
func (c *aclListCmd) Help() string {
	return `The flags choose the ACLs that matter for a user or a resource:
  balsa acl list --user alice        what is said about alice or everybody
  balsa acl list --topic orders-eu   also the ACLs of 'orders*' and '*'`
}

// Run lists the ACLs.
func (c *aclListCmd) Run(ctx context.Context, std *stdio.Streams) error {
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	bindings, err := describeBindings(ctx, client)
	if err != nil {
		return err
	}
	bindings = slices.DeleteFunc(bindings, func(b acl.Binding) bool { return !c.concerns(b) })
	if len(bindings) == 0 && !c.JSON() {
		fmt.Fprintln(std.Err, "no ACLs; `balsa acl add` makes some")
	}
	return printBindings(std, &c.Format, bindings, "")
}

// concerns reports whether an ACL matters for the users and resources of the flags.
func (t *aclTargets) concerns(b acl.Binding) bool {
	users := t.principals()
	if len(users) > 0 && !slices.Contains(users, b.Principal) && b.Principal != acl.User(acl.Wildcard).String() {
		return false
	}
	if len(t.Host) > 0 && !slices.Contains(t.Host, b.Host) && b.Host != acl.Wildcard {
		return false
	}
	resources := t.resources()
	return len(resources) == 0 || slices.ContainsFunc(resources, func(r pattern) bool {
		filter := acl.Filter{
			Type: r.kind, Name: &r.name, Pattern: kmsg.ACLResourcePatternTypeMatch, Operation: kmsg.ACLOperationAny,
			Permission: kmsg.ACLPermissionTypeAny,
		}
		return filter.Matches(b)
	})
}

type aclRemoveCmd struct {
	connect.Connection
	show.Format
	aclTargets
	Allow []string `placeholder:"OPERATION,..." help:"Only ACLs that allow these operations."`
	Deny  []string `placeholder:"OPERATION,..." help:"Only ACLs that deny these operations."`
	All   bool     `help:"Remove all ACLs of the cluster."`
}

// Help is shown below the flags.
func (c *aclRemoveCmd) Help() string {
	return `Removes the ACLs that fit all flags, with just these names: --topic 'orders*' does not remove those of orders.
  balsa acl remove --user alice
  balsa acl remove --user alice --allow write --topic 'orders*'`
}

// Run removes the ACLs and prints them.
func (c *aclRemoveCmd) Run(ctx context.Context, std *stdio.Streams) error {
	resources := c.resources()
	if len(resources)+len(c.User)+len(c.Host)+len(c.Allow)+len(c.Deny) == 0 && !c.All {
		return exit.Usagef("name a --user or a resource such as --topic; --all removes all ACLs", "which ACLs?")
	}
	allow, err := parseOperations("--allow", c.Allow, nil)
	if err != nil {
		return err
	}
	deny, err := parseOperations("--deny", c.Deny, nil)
	if err != nil {
		return err
	}
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	bindings, err := describeBindings(ctx, client)
	if err != nil {
		return err
	}
	users := c.principals()
	bindings = slices.DeleteFunc(bindings, func(b acl.Binding) bool {
		fits := (len(users) == 0 || slices.Contains(users, b.Principal)) &&
			(len(c.Host) == 0 || slices.Contains(c.Host, b.Host)) &&
			(len(resources) == 0 || slices.Contains(resources, pattern{b.Type, b.Pattern, b.Name})) &&
			(len(allow)+len(deny) == 0 || b.Allow && slices.Contains(allow, b.Operation) || !b.Allow && slices.Contains(deny, b.Operation))
		return !fits
	})
	if len(bindings) == 0 {
		return exit.Failf("`balsa acl list` shows what there is", "no ACL fits")
	}
	removed, err := removeBindings(ctx, client, bindings)
	return errors.Join(printBindings(std, &c.Format, removed, "removed"), err)
}

// removeBindings removes these ACLs and no others. It returns the removed ones, also after an error.
func removeBindings(ctx context.Context, client kmsg.Requestor, bindings []acl.Binding) (removed []acl.Binding, err error) {
	request := kmsg.NewPtrDeleteACLsRequest()
	for _, b := range bindings {
		filter := kmsg.NewDeleteACLsRequestFilter()
		filter.ResourceType, filter.ResourcePatternType, filter.ResourceName = b.Type, b.Pattern, &b.Name
		filter.Principal, filter.Host, filter.Operation, filter.PermissionType = &b.Principal, &b.Host, b.Operation, permission(b)
		request.Filters = append(request.Filters, filter)
	}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if len(response.Results) != len(bindings) {
		return nil, errors.New("the cluster's answer does not match the request")
	}
	for i, result := range response.Results {
		if failed := inspect.CodeError(result.ErrorCode, result.ErrorMessage); failed != nil {
			err = errors.Join(err, fmt.Errorf("remove %q: %w", describe(bindings[i]), failed))
			continue
		}
		removed = append(removed, bindings[i])
	}
	return removed, err
}
