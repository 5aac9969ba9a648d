package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// ACLs returns the ACLs of the cluster, sorted by resource.
func (c *Cluster) ACLs(ctx context.Context) ([]acl.Binding, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, c.Client)
	if err == nil {
		err = kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("list the ACLs: %w", err)
	}
	var found []acl.Binding
	for _, resource := range resp.Resources {
		for _, entry := range resource.ACLs {
			found = append(found, acl.Binding{
				Type: resource.ResourceType, Pattern: resource.ResourcePatternType, Name: resource.ResourceName, Principal: entry.Principal,
				Host: entry.Host, Operation: entry.Operation, Allow: entry.PermissionType == kmsg.ACLPermissionTypeAllow,
			})
		}
	}
	return inOrder(found), nil
}

// inOrder returns each ACL once, sorted by resource.
func inOrder(bindings []acl.Binding) []acl.Binding {
	return slices.Collect(new(acl.Set).With(bindings...).All())
}

// CheckACLs returns an error that names the first ACL that cannot be enforced.
func CheckACLs(bindings []acl.Binding) error {
	for _, b := range bindings {
		if err := b.Check(); err != nil {
			return fmt.Errorf("the ACL %q cannot be enforced: %w", b, err)
		}
	}
	return nil
}

// IneffectiveACLs returns a sentence for each stored ACL that matches nothing. Kafka accepts such ACLs.
func IneffectiveACLs(bindings []acl.Binding) (notes []string) {
	for _, b := range bindings {
		if err := b.Check(); err != nil {
			notes = append(notes, fmt.Sprintf("the ACL %q has no effect: %v", Sentence(b), err))
		}
	}
	return notes
}

// AddACLs adds ACLs. It returns the ones that the cluster has now, also after an error. It adds none if
// one cannot be enforced: the others could allow what that one denies. Without force, the error is
// POLICY_VIOLATION if they take a right that an owner needs.
func (c *Cluster) AddACLs(ctx context.Context, bindings []acl.Binding, force bool) (added []acl.Binding, err error) {
	if err := CheckACLs(bindings); err != nil {
		return nil, err
	}
	req := kmsg.NewPtrCreateACLsRequest()
	if force {
		req.UnknownTags.Set(tagged.EvenIfNeeded, nil)
	} else {
		req.UnknownTags.Set(tagged.UnlessNeeded, nil)
	}
	for _, b := range bindings {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: b.Type, ResourcePatternType: b.Pattern, ResourceName: b.Name,
			Principal: b.Principal, Host: b.Host, Operation: b.Operation, PermissionType: permission(b),
		})
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	return sortOut("add", bindings, resp.Results, func(r kmsg.CreateACLsResponseResult) error {
		return kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
	})
}

// RemoveACLs removes these ACLs and no others. It returns the removed ones, also after an error.
// Without force, the error is POLICY_VIOLATION if an owner needs one of them.
func (c *Cluster) RemoveACLs(
	ctx context.Context, bindings []acl.Binding, force bool,
) (removed []acl.Binding, err error) {
	req := kmsg.NewPtrDeleteACLsRequest()
	if force {
		req.UnknownTags.Set(tagged.EvenIfNeeded, nil)
	}
	for _, b := range bindings {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: b.Type, ResourcePatternType: b.Pattern, ResourceName: &b.Name,
			Principal: &b.Principal, Host: &b.Host, Operation: b.Operation, PermissionType: permission(b),
		})
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	return sortOut("remove", bindings, resp.Results, func(r kmsg.DeleteACLsResponseResult) error {
		return kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage)
	})
}

// sortOut returns the ACLs whose change has succeeded, and the errors of the others.
func sortOut[R any](action string, bindings []acl.Binding, results []R, errorOf func(R) error) (done []acl.Binding, failed error) {
	if len(results) != len(bindings) {
		return nil, errMismatch
	}
	var last error
	for i, result := range results {
		switch err := errorOf(result); {
		case err == nil:
			done = append(done, bindings[i])
		case errors.Is(err, kerr.PolicyViolation) && last != nil && err.Error() == last.Error():
			// A policy refuses the whole request, with one message.
		default:
			last, failed = err, errors.Join(failed, fmt.Errorf("%s %q: %w", action, Sentence(bindings[i]), err))
		}
	}
	return done, failed
}

func permission(b acl.Binding) kmsg.ACLPermissionType {
	if b.Allow {
		return kmsg.ACLPermissionTypeAllow
	}
	return kmsg.ACLPermissionTypeDeny
}

// Word writes an operation or a type of resource in small letters: describe-configs.
func Word(name fmt.Stringer) string {
	return strings.ReplaceAll(strings.ToLower(name.String()), "_", "-")
}

// Sentence writes an ACL as a sentence: alice may read topic orders.
func Sentence(b acl.Binding) string {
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
	what := Word(b.Type) + " " + ResourceOf(b).String()
	switch {
	case b.Type == kmsg.ACLResourceTypeCluster:
		what = "the cluster"
	case b.Name == acl.Wildcard:
		what = "any " + Word(b.Type)
	}
	if b.Host != acl.Wildcard {
		what += " from " + b.Host
	}
	operation := Word(b.Operation)
	if b.Operation == kmsg.ACLOperationAll {
		operation = "do everything with"
	}
	return who + verb + operation + " " + what
}

// Rule has the ACLs that differ only in their operation.
type Rule struct {
	Principal  string   `json:"principal"`
	Permission string   `json:"permission"`
	Operations []string `json:"operations"`
	Type       string   `json:"resource_type"`
	Pattern    string   `json:"pattern_type"`
	Name       string   `json:"resource_name"`
	Host       string   `json:"host"`

	ACLs []acl.Binding `json:"-"`
}

// User returns the principal without the type User.
func (r *Rule) User() string { return strings.TrimPrefix(r.Principal, "User:") }

// Resource returns the name as people write it, with a star behind a prefix.
func (r *Rule) Resource() string { return ResourceOf(r.ACLs[0]).String() }

// Rules joins ACLs into rules, and keeps their order.
func Rules(bindings []acl.Binding) []Rule {
	rules, indexes := []Rule{}, map[acl.Binding]int{}
	for _, b := range bindings {
		key := b
		key.Operation = kmsg.ACLOperationAny
		if _, ok := indexes[key]; !ok {
			indexes[key] = len(rules)
			rules = append(rules, Rule{
				Principal: b.Principal, Permission: Word(permission(b)), Type: Word(b.Type), Pattern: Word(b.Pattern), Name: b.Name, Host: b.Host,
			})
		}
		rule := &rules[indexes[key]]
		rule.Operations, rule.ACLs = append(rule.Operations, Word(b.Operation)), append(rule.ACLs, b)
	}
	return rules
}
