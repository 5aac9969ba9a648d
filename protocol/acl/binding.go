package acl

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Wildcard is the name of a resource, host or user that stands for all of them.
const Wildcard = "*"

// ClusterName is the name of the only resource of type cluster.
const ClusterName = "kafka-cluster"

// Principal is an authenticated client, such as User:alice.
type Principal struct{ Type, Name string }

// userType is the type of all principals that balsa makes.
const userType = "User"

// Anonymous is the principal of clients that did not authenticate.
var Anonymous = User("ANONYMOUS")

// User returns the principal of a user.
func User(name string) Principal { return Principal{userType, name} }

// ParsePrincipal parses the form type:name.
func ParsePrincipal(s string) (Principal, error) {
	kind, name, ok := strings.Cut(s, ":")
	if !ok || kind == "" || name == "" {
		return Principal{}, fmt.Errorf("principal %q: want type:name, such as User:alice", s)
	}
	return Principal{kind, name}, nil
}

// String returns the form type:name.
func (p Principal) String() string { return p.Type + ":" + p.Name }

// Binding allows or denies an operation on resources to a principal. A comparable value: two equal
// bindings are the same binding.
type Binding struct {
	Type      kmsg.ACLResourceType
	Pattern   kmsg.ACLResourcePatternType // literal or prefixed
	Name      string                      // of the resource; Wildcard with a literal pattern stands for all
	Principal string                      // as text; User:* stands for everybody
	Host      string                      // an IP address, a subnet, or Wildcard; as it was written
	Operation kmsg.ACLOperation
	Allow     bool // false: deny
}

// String describes the binding in words, as in "User:alice may READ topics that begin with orders".
func (b Binding) String() string {
	verb := "may not"
	if b.Allow {
		verb = "may"
	}
	resource := strings.ToLower(b.Type.String()) + " " + b.Name
	switch {
	case b.Type == kmsg.ACLResourceTypeCluster:
		resource = "the cluster"
	case b.Pattern == kmsg.ACLResourcePatternTypePrefixed:
		resource = "each " + strings.ToLower(b.Type.String()) + " whose name begins with " + b.Name
	case b.Name == Wildcard:
		resource = "each " + strings.ToLower(b.Type.String())
	}
	from := ""
	if b.Host != Wildcard {
		from = " from " + b.Host
	}
	return fmt.Sprintf("%s %s %s %s%s", b.Principal, verb, b.Operation, resource, from)
}

// compare orders bindings by resource first, so that the bindings of one resource are neighbours.
func (b Binding) compare(other Binding) int {
	return cmp.Or(
		cmp.Compare(b.Type, other.Type),
		cmp.Compare(b.Name, other.Name),
		cmp.Compare(b.Pattern, other.Pattern),
		cmp.Compare(b.Principal, other.Principal),
		cmp.Compare(b.Host, other.Host),
		cmp.Compare(b.Operation, other.Operation),
		compareBool(b.Allow, other.Allow),
	)
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// Filter selects bindings, as DescribeACLs and DeleteACLs do.
type Filter struct {
	Type       kmsg.ACLResourceType        // or any
	Pattern    kmsg.ACLResourcePatternType // or any; match: all patterns that the name falls under
	Name       *string                     // nil: any
	Principal  *string                     // nil: any
	Host       *string                     // nil: any
	Operation  kmsg.ACLOperation           // or any
	Permission kmsg.ACLPermissionType      // or any
}

// Exact says whether the filter names one resource.
func (f Filter) Exact() bool {
	return f.Type != kmsg.ACLResourceTypeAny && f.Name != nil && f.Pattern != kmsg.ACLResourcePatternTypeMatch
}

// Matches says whether the filter selects b.
func (f Filter) Matches(b Binding) bool {
	permission := kmsg.ACLPermissionTypeDeny
	if b.Allow {
		permission = kmsg.ACLPermissionTypeAllow
	}
	return (f.Type == kmsg.ACLResourceTypeAny || f.Type == b.Type) &&
		f.matchesName(b) &&
		(f.Principal == nil || *f.Principal == b.Principal) &&
		(f.Host == nil || b.HasHost(*f.Host)) &&
		(f.Operation == kmsg.ACLOperationAny || f.Operation == b.Operation) &&
		(f.Permission == kmsg.ACLPermissionTypeAny || f.Permission == permission)
}

func (f Filter) matchesName(b Binding) bool {
	switch f.Pattern {
	case kmsg.ACLResourcePatternTypeMatch:
		return f.Name == nil || b.covers(*f.Name)
	case kmsg.ACLResourcePatternTypeAny, b.Pattern:
		return f.Name == nil || *f.Name == b.Name
	}
	return false
}

// covers says whether the binding's pattern stands for a resource of its type.
func (b Binding) covers(name string) bool {
	if b.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		return strings.HasPrefix(name, b.Name)
	}
	return b.Name == Wildcard || b.Name == name
}
