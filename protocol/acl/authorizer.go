package acl

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Authorizer decides by the rules of Kafka's StandardAuthorizer.
type Authorizer struct {
	Bindings *Set
	// SuperUsers may do everything (super.users).
	SuperUsers []Principal
	// AllowIfNone allows everything on resources that no binding covers
	// (allow.everyone.if.no.acl.found).
	AllowIfNone bool
}

// Reason says why an Authorizer allowed or refused something.
type Reason byte

// The reasons, in the order in which they are looked at.
const (
	SuperUser  Reason = iota + 1 // super users may do everything
	ByBinding                    // Decision.Binding decided
	NoBinding                    // no binding covers the resource, and AllowIfNone decided
	NotAllowed                   // bindings cover the resource, but none is for this caller and operation
)

// Decision is the answer of an Authorizer.
type Decision struct {
	Allowed bool
	Reason  Reason
	Binding Binding // set if Reason is ByBinding
}

// Decide says whether a principal that comes from host (an IP address) may run an operation on a
// resource. A binding that denies wins over all that allow.
func (a *Authorizer) Decide(who Principal, host string, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) Decision {
	if slices.Contains(a.SuperUsers, who) {
		return Decision{Allowed: true, Reason: SuperUser}
	}
	text := who.String()
	covered := false
	var allowing *Binding
	for found := range a.Bindings.covering(kind, name) {
		covered = true
		for i := range found {
			b := &found[i]
			if b.Allow && allowing != nil || !b.names(text, host) || !b.includes(op) {
				continue
			}
			if !b.Allow {
				return Decision{Reason: ByBinding, Binding: *b}
			}
			allowing = b
		}
	}
	switch {
	case allowing != nil:
		return Decision{Allowed: true, Reason: ByBinding, Binding: *allowing}
	case !covered:
		return Decision{Allowed: a.AllowIfNone, Reason: NoBinding}
	}
	return Decision{Reason: NotAllowed}
}

// everybody is the principal of bindings for all callers.
const everybody = userType + ":" + Wildcard

// names says whether the binding is for a principal that comes from host.
func (b *Binding) names(principal, host string) bool {
	return (b.Principal == principal || b.Principal == everybody) && b.CoversHost(host)
}

// includes says whether the binding is about an operation. A permission to read, write, delete or
// alter a resource includes the permission to describe it. A permission to alter configs includes
// the permission to describe them. Denials have no such consequence.
func (b *Binding) includes(op kmsg.ACLOperation) bool {
	if b.Operation == op || b.Operation == kmsg.ACLOperationAll {
		return true
	}
	if !b.Allow {
		return false
	}
	switch op {
	case kmsg.ACLOperationDescribe:
		switch b.Operation {
		case kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter:
			return true
		}
	case kmsg.ACLOperationDescribeConfigs:
		return b.Operation == kmsg.ACLOperationAlterConfigs
	}
	return false
}

// DecideAny says whether a principal may run an operation on at least one resource of a type,
// whether or not that resource exists.
func (a *Authorizer) DecideAny(who Principal, host string, op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool {
	// Kafka asks for a resource of this name first. That finds super users and AllowIfNone.
	if a.Decide(who, host, op, kind, "hardcode").Allowed {
		return true
	}
	text := who.String()
	var allowed []Binding
	denied := new(Set)
	for b := range a.Bindings.All() {
		if b.Type != kind || !b.names(text, host) || b.Operation != op && b.Operation != kmsg.ACLOperationAll {
			continue
		}
		switch {
		case b.Allow:
			allowed = append(allowed, b)
		case b.Pattern == kmsg.ACLResourcePatternTypeLiteral && b.Name == Wildcard:
			return false
		default:
			denied = denied.With(b)
		}
	}
	return slices.ContainsFunc(allowed, func(b Binding) bool { return !dominated(b, denied) })
}

// dominated says whether every resource that a binding allows is denied by another one.
func dominated(b Binding, denied *Set) bool {
	if b.Pattern == kmsg.ACLResourcePatternTypeLiteral && b.Name == Wildcard {
		return false
	}
	for d := range denied.All() {
		if d.Pattern == kmsg.ACLResourcePatternTypePrefixed && strings.HasPrefix(b.Name, d.Name) || d.Pattern == b.Pattern && d.Name == b.Name {
			return true
		}
	}
	return false
}
