package metadata

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

// DescribeACLs answers DescribeAcls from an image.
func DescribeACLs(img *Image, req *kmsg.DescribeACLsRequest) *kmsg.DescribeACLsResponse {
	resp := req.ResponseKind().(*kmsg.DescribeACLsResponse)
	resp.ErrorMessage = kmsg.StringPtr("") // as in Kafka
	selected := img.ACLs.Select(acl.Filter{
		Type: req.ResourceType, Pattern: req.ResourcePatternType, Name: req.ResourceName,
		Principal: req.Principal, Host: req.Host, Operation: req.Operation, Permission: req.PermissionType,
	})
	for i, b := range selected {
		if before := selected[max(i-1, 0)]; i == 0 || b.Type != before.Type || b.Pattern != before.Pattern || b.Name != before.Name {
			r := kmsg.NewDescribeACLsResponseResource()
			r.ResourceType, r.ResourcePatternType, r.ResourceName = b.Type, b.Pattern, b.Name
			resp.Resources = append(resp.Resources, r)
		}
		a := kmsg.NewDescribeACLsResponseResourceACL()
		a.Principal, a.Host, a.Operation, a.PermissionType = b.Principal, b.Host, b.Operation, permissionOf(b)
		r := &resp.Resources[len(resp.Resources)-1]
		r.ACLs = append(r.ACLs, a)
	}
	return resp
}
