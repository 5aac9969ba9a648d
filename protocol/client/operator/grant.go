package operator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

// Resource is one resource or several, as ACLs name them.
type Resource struct {
	Type    kmsg.ACLResourceType
	Pattern kmsg.ACLResourcePatternType
	Name    string
}

// NewResource reads a name as people write it: orders, orders* for a prefix, or * for all.
func NewResource(kind kmsg.ACLResourceType, name string) Resource {
	if prefix, ok := strings.CutSuffix(name, acl.Wildcard); ok && prefix != "" {
		return Resource{kind, kmsg.ACLResourcePatternTypePrefixed, prefix}
	}
	return Resource{kind, kmsg.ACLResourcePatternTypeLiteral, name}
}

// ResourceOf returns the resource of an ACL.
func ResourceOf(b acl.Binding) Resource { return Resource{b.Type, b.Pattern, b.Name} }

// String writes the name as NewResource reads it.
func (r Resource) String() string {
	if r.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		return r.Name + acl.Wildcard
	}
	return r.Name
}

// Check fails if the resource's type has no such operation.
func (r Resource) Check(operation kmsg.ACLOperation) error {
	known := acl.Operations(r.Type)
	if operation == kmsg.ACLOperationAll || slices.Contains(known, operation) {
		return nil
	}
	var names []string
	for _, each := range known {
		names = append(names, Word(each))
	}
	return fmt.Errorf("%s: a %s has only %s and all", Word(operation), Word(r.Type), strings.Join(names, ", "))
}

// ParseOperation reads the name of an operation.
func ParseOperation(name string) (kmsg.ACLOperation, error) {
	operation, err := kmsg.ParseACLOperation(name)
	if err != nil || operation == kmsg.ACLOperationAny {
		return 0, fmt.Errorf("%s: want operations such as read, write, describe or all", name)
	}
	return operation, nil
}

// Principal writes a user as Kafka does. The name may have the prefix User: already.
func Principal(user string) string { return acl.User(strings.TrimPrefix(user, "User:")).String() }

// Grant describes ACLs by operations and roles.
type Grant struct {
	Principals  []string
	Hosts       []string
	Resources   []Resource
	Allow, Deny []kmsg.ACLOperation // on all resources
	// Producer and Consumer allow the same operations as in kafka-acls. Worker allows to receive
	// and acknowledge the messages of a queue, which is named as a topic.
	Producer, Consumer, Worker bool
}

// ACLs returns each ACL of the grant once, sorted by resource.
func (g *Grant) ACLs() []acl.Binding {
	var all []acl.Binding
	add := func(r Resource, allow bool, operations ...kmsg.ACLOperation) {
		for _, principal := range g.Principals {
			for _, host := range g.Hosts {
				for _, operation := range operations {
					all = append(all, acl.Binding{
						Type: r.Type, Pattern: r.Pattern, Name: r.Name, Principal: principal, Host: host, Operation: operation, Allow: allow,
					})
				}
			}
		}
	}
	for _, r := range g.Resources {
		add(r, true, g.Allow...)
		add(r, false, g.Deny...)
		add(r, true, g.needs(r.Type)...)
		if g.Worker && r.Type == kmsg.ACLResourceTypeTopic {
			// The group has the name of the queue, and configs that name its subscriptions.
			add(Resource{kmsg.ACLResourceTypeGroup, r.Pattern, r.Name}, true, kmsg.ACLOperationRead, kmsg.ACLOperationDescribeConfigs)
		}
	}
	return inOrder(all)
}

// needs returns the operations that the roles need on a type of resource.
func (g *Grant) needs(kind kmsg.ACLResourceType) (needed []kmsg.ACLOperation) {
	need := func(role bool, on kmsg.ACLResourceType, operations ...kmsg.ACLOperation) {
		if role && on == kind {
			needed = append(needed, operations...)
		}
	}
	need(g.Producer, kmsg.ACLResourceTypeTopic, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe, kmsg.ACLOperationCreate)
	need(g.Producer, kmsg.ACLResourceTypeTransactionalId, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe)
	need(g.Consumer, kmsg.ACLResourceTypeTopic, kmsg.ACLOperationRead, kmsg.ACLOperationDescribe)
	need(g.Consumer, kmsg.ACLResourceTypeGroup, kmsg.ACLOperationRead)
	need(g.Worker, kmsg.ACLResourceTypeTopic, kmsg.ACLOperationRead, kmsg.ACLOperationDescribe, kmsg.ACLOperationDescribeConfigs)
	return needed
}
