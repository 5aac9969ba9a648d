package metadata

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/rules/bounds"
)

const (
	// maxACLsPerRequest is the number of ACLs that one request may create or delete, as in Kafka.
	maxACLsPerRequest = 10_000
	// maxPrincipalBytes bounds names of users, principals and hosts. The subject of a certificate
	// is the longest of them.
	maxPrincipalBytes = 2048
)

// createACLs answers CreateAcls. Each ACL succeeds or fails by itself. One that exists succeeds.
func (d *Decider) createACLs(img *Image, req *kmsg.CreateACLsRequest) Decision {
	resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
	resp.Results = make([]kmsg.CreateACLsResponseResult, len(req.Creations))
	var created []acl.Binding
	seen := map[acl.Binding]bool{}
	for i := range req.Creations {
		b, f := bindingOf(&req.Creations[i])
		switch {
		case f != nil:
		case len(req.Creations) > maxACLsPerRequest:
			f = failf(kerr.PolicyViolation, "Unable to perform excessively large batch operation.")
		case img.ACLs.Has(b) || seen[b]:
		default:
			if f = d.budget.takeUndivided(bounds.ACLs, aclCount(b)); f == nil {
				created, seen[b] = append(created, b), true
			}
		}
		r := kmsg.NewCreateACLsResponseResult()
		if r.ErrorCode, r.ErrorMessage = f.code(), f.text(); f == nil {
			r.ErrorMessage = kmsg.StringPtr("") // as in Kafka
		}
		resp.Results[i] = r
	}
	if len(created) == 0 {
		return Decision{Response: resp}
	}
	return Decision{Records: []Record{ACLsCreated{created}}, Response: resp}
}

// The ranges of Kafka's numbers for ACLs. Lower ones are unknown (0) or a filter's any (1).
const (
	leastACLNumber      = 2
	mostACLResourceType = kmsg.ACLResourceTypeUser
	mostACLOperation    = 15 // TWO_PHASE_COMMIT
)

// bindingOf returns the binding that a request wants to create, or Kafka's error if there is none.
func bindingOf(c *kmsg.CreateACLsRequestCreation) (acl.Binding, *failure) {
	b := acl.Binding{
		Type: c.ResourceType, Pattern: c.ResourcePatternType, Name: c.ResourceName,
		Principal: c.Principal, Host: c.Host, Operation: c.Operation, Allow: c.PermissionType == kmsg.ACLPermissionTypeAllow,
	}
	switch {
	case b.Type == kmsg.ACLResourceTypeCluster && b.Name != acl.ClusterName:
		return b, failf(kerr.InvalidRequest, "The only valid name for the CLUSTER resource is %s", acl.ClusterName)
	case b.Name == "":
		return b, failf(kerr.InvalidRequest, "Invalid empty resource name")
	case b.Type < leastACLNumber || b.Type > mostACLResourceType:
		return b, failf(kerr.InvalidRequest, "Invalid resourceType %s", b.Type)
	case b.Pattern != kmsg.ACLResourcePatternTypeLiteral && b.Pattern != kmsg.ACLResourcePatternTypePrefixed:
		return b, failf(kerr.InvalidRequest, "Invalid patternType %s", b.Pattern)
	case b.Operation < leastACLNumber || b.Operation > mostACLOperation:
		return b, failf(kerr.InvalidRequest, "Invalid operation %s", b.Operation)
	case !b.Allow && c.PermissionType != kmsg.ACLPermissionTypeDeny:
		return b, failf(kerr.InvalidRequest, "Invalid permissionType %s", c.PermissionType)
	case !strings.Contains(b.Principal, ":"):
		return b, failf(kerr.InvalidRequest, "Could not parse principal from `%s` "+
			"(no colon is present separating the principal type from the principal name)", b.Principal)
	case b.Host == "":
		return b, failf(kerr.InvalidRequest, "Host pattern cannot be null or empty")
	case len(b.Principal) > maxPrincipalBytes || len(b.Host) > maxPrincipalBytes:
		return b, failf(kerr.InvalidRequest, "The principal or the host has more than %d bytes.", maxPrincipalBytes)
	}
	if err := b.Check(); err != nil {
		return b, failf(kerr.InvalidRequest, "This ACL cannot be enforced: %v", err)
	}
	return b, nil
}
