package metadata

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/rules/bounds"
)

// creationOf returns a request for an ACL, which lets User:a read topic t unless changes say
// otherwise.
func creationOf(changes ...func(*kmsg.CreateACLsRequestCreation)) kmsg.CreateACLsRequestCreation {
	c := kmsg.NewCreateACLsRequestCreation()
	c.ResourceType, c.ResourcePatternType, c.ResourceName = kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeLiteral, "t"
	c.Principal, c.Host, c.Operation, c.PermissionType = "User:a", "*", kmsg.ACLOperationRead, kmsg.ACLPermissionTypeAllow
	for _, change := range changes {
		change(&c)
	}
	return c
}

func (w *world) createACLs(creations ...kmsg.CreateACLsRequestCreation) []kmsg.CreateACLsResponseResult {
	w.t.Helper()
	req := kmsg.NewPtrCreateACLsRequest()
	req.Version, req.Creations = 3, creations
	return w.do(req).(*kmsg.CreateACLsResponse).Results
}

// deletionOf returns a filter for all ACLs, unless changes say otherwise.
func deletionOf(changes ...func(*kmsg.DeleteACLsRequestFilter)) kmsg.DeleteACLsRequestFilter {
	f := kmsg.NewDeleteACLsRequestFilter()
	f.ResourceType, f.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	f.Operation, f.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	for _, change := range changes {
		change(&f)
	}
	return f
}

func (w *world) deleteACLs(filters ...kmsg.DeleteACLsRequestFilter) []kmsg.DeleteACLsResponseResult {
	w.t.Helper()
	req := kmsg.NewPtrDeleteACLsRequest()
	req.Version, req.Filters = 3, filters
	return w.do(req).(*kmsg.DeleteACLsResponse).Results
}

// TestCreateACLs: the answers are those of Kafka 4.3.1. Only where that has an internal error or
// closes the connection, the answer is INVALID_REQUEST. So is that for an ACL without an effect.
func TestCreateACLs(t *testing.T) {
	type creation = kmsg.CreateACLsRequestCreation
	for _, test := range []struct {
		message string // of INVALID_REQUEST; empty: the ACL is created
		change  func(*creation)
	}{
		{"", func(*creation) {}},
		{"", func(c *creation) {
			c.ResourceName, c.PermissionType, c.Host = "no such topic!", kmsg.ACLPermissionTypeDeny, "10.0.0.0/8"
		}},
		{
			"This ACL cannot be enforced: host db: " +
				"want an IP address without a zone, a subnet such as 10.0.0.0/8, or *",
			func(c *creation) { c.Host = "db" },
		},
		{"", func(c *creation) { c.ResourceType, c.ResourceName = kmsg.ACLResourceTypeCluster, "kafka-cluster" }},
		{"", func(c *creation) {
			c.ResourceType, c.ResourcePatternType, c.Operation = kmsg.ACLResourceTypeTransactionalId, kmsg.ACLResourcePatternTypePrefixed, 15
		}},
		{"", func(c *creation) { c.Principal = "User:" + strings.Repeat("x", maxPrincipalBytes-5) }},
		{"The principal or the host has more than 2048 bytes.", func(c *creation) { c.Principal = "User:" + strings.Repeat("x", maxPrincipalBytes-4) }},
		{"The principal or the host has more than 2048 bytes.", func(c *creation) { c.Host = strings.Repeat("x", maxPrincipalBytes+1) }},
		{"The only valid name for the CLUSTER resource is kafka-cluster", func(c *creation) { c.ResourceType = kmsg.ACLResourceTypeCluster }},
		{"Invalid empty resource name", func(c *creation) { c.ResourceName = "" }},
		{"Could not parse principal from `a` (no colon is present separating the principal type from the principal name)", func(c *creation) { c.Principal = "a" }},
		{"Invalid resourceType ANY", func(c *creation) { c.ResourceType = 1 }},
		{"Invalid resourceType UNKNOWN", func(c *creation) { c.ResourceType = 8 }},
		{"Invalid resourceType UNKNOWN", func(c *creation) { c.ResourceType = -1 }},
		{"Invalid patternType MATCH", func(c *creation) { c.ResourcePatternType = 2 }},
		{"Invalid operation ANY", func(c *creation) { c.Operation = 1 }},
		{"Invalid operation UNKNOWN", func(c *creation) { c.Operation = 16 }},
		{"Invalid permissionType ANY", func(c *creation) { c.PermissionType = 1 }},
	} {
		w := newWorld(t, 1)
		c := creationOf(test.change)
		r := w.createACLs(c)[0]
		want, number := int16(0), 1
		if test.message != "" {
			want, number = kerr.InvalidRequest.Code, 0
		}
		if r.ErrorCode != want || text(r.ErrorMessage) != test.message || w.image.ACLs.Len() != number {
			t.Errorf("%+v: code %d, %q, want %q; %d ACLs", c, r.ErrorCode, text(r.ErrorMessage), test.message, w.image.ACLs.Len())
		}
		before := w.image
		if w.createACLs(c); w.image != before {
			t.Errorf("%+v: creating it again changed the image", c)
		}
	}
}

// TestACLLimits: there is a limit for the ACLs of a cluster, and Kafka's limit for one request.
func TestACLLimits(t *testing.T) {
	w := newWorld(t, 1)
	many := make([]acl.Binding, bounds.MaxACLs-1)
	for i := range many {
		many[i] = acl.Binding{Type: 2, Pattern: 3, Name: fmt.Sprintf("many %d", i), Principal: "User:a", Host: "*", Operation: 3}
	}
	w.image = w.image.Apply(w.image.Version+1, []Record{ACLsCreated{many}})
	other := creationOf(func(c *kmsg.CreateACLsRequestCreation) { c.Principal = "User:b" })
	r := w.createACLs(creationOf(), creationOf(), other)
	if r[0].ErrorCode != 0 || r[1].ErrorCode != 0 || r[2].ErrorCode != kerr.PolicyViolation.Code ||
		w.image.ACLs.Len() != bounds.MaxACLs {
		t.Errorf("%+v; %d ACLs", r, w.image.ACLs.Len())
	}
	if d := w.deleteACLs(
		deletionOf(),
	); d[0].ErrorCode != kerr.InvalidRequest.Code ||
		w.image.ACLs.Len() != bounds.MaxACLs {
		t.Errorf("all at once: code %d, %d ACLs left", d[0].ErrorCode, w.image.ACLs.Len())
	}
	creations := make([]kmsg.CreateACLsRequestCreation, maxACLsPerRequest+1)
	for i := range creations {
		creations[i] = creationOf()
	}
	if r := w.createACLs(creations...); r[0].ErrorCode != kerr.PolicyViolation.Code {
		t.Errorf("%d in a request: code %d", len(creations), r[0].ErrorCode)
	}
	if r := w.createACLs(creations[1:]...); r[0].ErrorCode != 0 {
		t.Errorf("%d in a request: code %d", len(creations)-1, r[0].ErrorCode)
	}
}

func TestDeleteACLs(t *testing.T) {
	w := newWorld(t, 1)
	named := func(name string) func(*kmsg.CreateACLsRequestCreation) {
		return func(c *kmsg.CreateACLsRequestCreation) { c.ResourceName = name }
	}
	w.createACLs(creationOf(), creationOf(named("u")), creationOf(named("v")))
	t1 := func(f *kmsg.DeleteACLsRequestFilter) { f.ResourceName = kmsg.StringPtr("t") }
	r := w.deleteACLs(
		deletionOf(t1), deletionOf(t1, func(f *kmsg.DeleteACLsRequestFilter) { f.Principal = kmsg.StringPtr("User:a") }),
		deletionOf(func(f *kmsg.DeleteACLsRequestFilter) { f.ResourceName = kmsg.StringPtr("none") }),
		deletionOf(func(f *kmsg.DeleteACLsRequestFilter) { f.ResourceType = 0 }),
		deletionOf(func(f *kmsg.DeleteACLsRequestFilter) { f.Operation = 77 }),
	)
	if len(r[0].MatchingACLs) != 1 || len(r[1].MatchingACLs) != 1 || len(r[2].MatchingACLs) != 0 || r[2].ErrorCode != 0 || w.image.ACLs.Len() != 2 {
		t.Errorf("%+v; %d ACLs left", r, w.image.ACLs.Len())
	}
	if text(r[3].ErrorMessage) != "Unknown patternFilter." || text(r[4].ErrorMessage) != "Unknown entryFilter." {
		t.Errorf("unknown numbers: %+v", r[3:])
	}
}

// TestManyDeletionFilters: filters that name a resource are cheap, others are limited.
func TestManyDeletionFilters(t *testing.T) {
	w := newWorld(t, 1)
	w.createACLs(creationOf())
	exact := func(f *kmsg.DeleteACLsRequestFilter) {
		f.ResourceType, f.ResourceName = kmsg.ACLResourceTypeTopic, kmsg.StringPtr("t")
	}
	filters := make([]kmsg.DeleteACLsRequestFilter, 3*maxACLSearches)
	for i := range filters {
		filters[i] = deletionOf()
		if i%3 > 0 {
			filters[i] = deletionOf(exact)
		}
	}
	r := w.deleteACLs(append(filters, deletionOf())...)
	if last := len(r) - 1; r[last-1].ErrorCode != 0 || r[last].ErrorCode != kerr.PolicyViolation.Code {
		t.Errorf("the last two: %+v", r[last-1:])
	}
}

func TestDescribeACLs(t *testing.T) {
	w := newWorld(t, 1)
	w.createACLs(
		creationOf(), creationOf(func(c *kmsg.CreateACLsRequestCreation) { c.PermissionType = kmsg.ACLPermissionTypeDeny }),
		creationOf(func(c *kmsg.CreateACLsRequestCreation) { c.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed }),
	)
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType, req.ResourceName = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeMatch, kmsg.StringPtr("t")
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	r := DescribeACLs(w.image, req)
	if len(r.Resources) != 2 || len(r.Resources[0].ACLs)+len(r.Resources[1].ACLs) != 3 {
		t.Errorf("%+v", r)
	}
	req.ResourceName = kmsg.StringPtr("t2")
	if r := DescribeACLs(w.image, req); len(r.Resources) != 1 || r.Resources[0].ResourcePatternType != kmsg.ACLResourcePatternTypePrefixed {
		t.Errorf("what matches t2: %+v", r)
	}
}
