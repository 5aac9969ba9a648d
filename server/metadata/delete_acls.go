package metadata

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

// maxACLSearches bounds the filters of a request that name no resource. Each of them compares all
// ACLs, while other changes of the metadata wait.
const maxACLSearches = 1000

// deleteACLs answers DeleteAcls. Each filter is answered with the ACLs that it selects, even if
// another one selects them as well.
func deleteACLs(img *Image, req *kmsg.DeleteACLsRequest) Decision {
	resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
	resp.Results = make([]kmsg.DeleteACLsResponseResult, len(req.Filters))
	deleted := map[acl.Binding]bool{}
	var order []acl.Binding
	selected, searches := 0, 0
	for i := range req.Filters {
		r := kmsg.NewDeleteACLsResponseResult()
		filter, f := deletionFilter(&req.Filters[i])
		if !filter.Exact() {
			searches++
		}
		if f == nil && searches > maxACLSearches {
			f = failf(kerr.PolicyViolation, "The request has more than %d filters that name no resource.", maxACLSearches)
		}
		var matching []acl.Binding
		if f == nil {
			matching = img.ACLs.Select(filter)
		}
		r.ErrorCode, r.ErrorMessage = f.code(), f.text()
		for _, b := range matching {
			r.MatchingACLs = append(r.MatchingACLs, matchingACL(b))
			if !deleted[b] {
				deleted[b] = true
				order = append(order, b)
			}
		}
		resp.Results[i] = r
		// Overlapping filters could make the answer as long as their product.
		if selected += len(matching); selected > maxACLsPerRequest {
			return Decision{Response: tooManyDeletions(req)}
		}
	}
	if len(order) == 0 {
		return Decision{Response: resp}
	}
	return Decision{Records: []Record{ACLsDeleted{order}}, Response: resp}
}

func tooManyDeletions(req *kmsg.DeleteACLsRequest) *kmsg.DeleteACLsResponse {
	resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
	f := failf(kerr.InvalidRequest, "Cannot remove more than %d acls in a single delete operation.", maxACLsPerRequest)
	for range req.Filters {
		r := kmsg.NewDeleteACLsResponseResult()
		r.ErrorCode, r.ErrorMessage = f.code(), f.text()
		resp.Results = append(resp.Results, r)
	}
	return resp
}

// deletionFilter returns a filter of a request. An unknown number is an error, because the client
// means ACLs that this release does not know.
func deletionFilter(f *kmsg.DeleteACLsRequestFilter) (acl.Filter, *failure) {
	filter := acl.Filter{
		Type: f.ResourceType, Pattern: f.ResourcePatternType, Name: f.ResourceName,
		Principal: f.Principal, Host: f.Host, Operation: f.Operation, Permission: f.PermissionType,
	}
	switch {
	case f.ResourceType < 1 || f.ResourceType > mostACLResourceType,
		f.ResourcePatternType < 1 || f.ResourcePatternType > kmsg.ACLResourcePatternTypePrefixed:
		return filter, failf(kerr.InvalidRequest, "Unknown patternFilter.")
	case f.Operation < 1 || f.Operation > mostACLOperation, f.PermissionType < 1 || f.PermissionType > kmsg.ACLPermissionTypeAllow:
		return filter, failf(kerr.InvalidRequest, "Unknown entryFilter.")
	}
	return filter, nil
}

func matchingACL(b acl.Binding) kmsg.DeleteACLsResponseResultMatchingACL {
	m := kmsg.NewDeleteACLsResponseResultMatchingACL()
	m.ResourceType, m.ResourcePatternType, m.ResourceName = b.Type, b.Pattern, b.Name
	m.Principal, m.Host, m.Operation, m.PermissionType = b.Principal, b.Host, b.Operation, permissionOf(b)
	return m
}

func permissionOf(b acl.Binding) kmsg.ACLPermissionType {
	if b.Allow {
		return kmsg.ACLPermissionTypeAllow
	}
	return kmsg.ACLPermissionTypeDeny
}
